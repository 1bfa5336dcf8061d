/**
 * The chat checker validates a history in linear time. It is independent of the implementation and only checks the
 * following guarantees: acknowledged messages are never lost, sequence numbers have no gaps, each (outbox, clientSeq)
 * has a single sequence number, there are no phantom messages, everyone sees the same order, each outbox is FIFO,
 * real-time order is respected, cursors never move backward, removed members do not receive messages, and deleted
 * messages are never served again.
 */
import { appendFileSync } from 'node:fs';
import { CLOCK_CORRECTION_MS_MIN } from '../../core/clock.ts';
import type {
  CommittedEvent,
  FinalLog,
  FinalRow,
  History,
  HistoryEvent,
  InvokedEvent,
  JoinedEvent,
  RemovedEvent,
  SeenEvent,
} from './history.ts';

export type ViolationKind =
  | 'lost'
  | 'not-dense'
  | 'duplicate'
  | 'phantom'
  | 'altered'
  | 'refused-but-there'
  | 'replicas-differ'
  | 'reader-order'
  | 'reader-repeats'
  | 'reader-skips'
  | 'fifo'
  | 'real-time'
  | 'stamp-falls'
  | 'two-answers'
  | 'wrong-answer'
  | 'mark-falls'
  | 'mark-beyond'
  | 'shown-after-removal'
  | 'deleted-served';

export interface Violation {
  readonly promise: ViolationKind;
  readonly text: string;
}

export interface Verdict {
  readonly violations: readonly Violation[];
  readonly counts: {
    readonly invoked: number;
    readonly committed: number;
    readonly refused: number;
    readonly unknown: number;
    readonly seen: number;
    readonly rows: number;
  };
}

const VIOLATIONS_MAX = 100;

export function checkHistory(history: History): Verdict {
  const verdict = new Checker(history).run();
  // The test runner uses this file to detect violations. It never reruns a test file after a violation.
  const file = process.env['VIOLATIONS_FILE'];
  if (file !== undefined && verdict.violations.length > 0) appendFileSync(file, '');
  return verdict;
}

interface Op {
  readonly invoked: InvokedEvent;
  committed: CommittedEvent | undefined;
  refused: boolean;
}

class Checker {
  readonly #history: History;
  readonly #violations: Violation[] = [];
  /** Pushed rows that skipped a sequence number. */
  readonly #skips: { readonly event: SeenEvent; readonly before: number }[] = [];
  readonly #ops = new Map<string, Op>();
  readonly #byName = new Map<string, Op>();
  /** Maps each conversation to its rows, keyed by sequence number. The rows come from the conversation's first final log. */
  readonly #logs = new Map<string, Map<number, FinalRow>>();

  constructor(history: History) {
    this.#history = history;
  }

  run(): Verdict {
    const { events, finals } = this.#history;
    this.#readSends(events);
    for (const log of finals) this.#readLog(log);
    for (const op of this.#ops.values()) this.#checkSend(op);
    this.#checkFifo();
    this.#checkRealTime(events);
    this.#checkReaders(events);
    this.#checkSkips(events);
    this.#checkMarkers(events);
    const ops = [...this.#ops.values()];
    const committed = ops.filter((op) => op.committed !== undefined).length;
    const refused = ops.filter((op) => op.refused).length;
    return {
      violations: this.#violations,
      counts: {
        invoked: ops.length,
        committed,
        refused,
        unknown: ops.length - committed - refused,
        seen: events.filter((event) => event.is === 'seen').length,
        rows: [...this.#logs.values()].reduce((sum, rows) => sum + rows.size, 0),
      },
    };
  }

  #broken(promise: ViolationKind, text: string): void {
    if (this.#violations.length < VIOLATIONS_MAX) this.#violations.push({ promise, text });
  }

  #readSends(events: readonly HistoryEvent[]): void {
    for (const event of events) {
      if (event.is === 'invoked') {
        if (this.#ops.has(event.op)) continue;
        const op: Op = { invoked: event, committed: undefined, refused: false };
        this.#ops.set(event.op, op);
        this.#byName.set(toMessageKey(event.conversation, event.clientMessageId), op);
      } else if (event.is === 'committed') this.#readCommit(event);
      else if (event.is === 'refused') {
        const op = this.#ops.get(event.op);
        if (op !== undefined) op.refused = true;
      }
    }
  }

  #readCommit(event: CommittedEvent): void {
    const op = this.#ops.get(event.op);
    if (op === undefined) return;
    const before = op.committed;
    if (
      before !== undefined &&
      (before.sequence !== event.sequence || before.timeMs !== event.timeMs)
    )
      this.#broken(
        'two-answers',
        `${event.op} was committed at ${before.sequence} and at ${event.sequence}`,
      );
    op.committed = before ?? event;
  }

  #readLog(log: FinalLog): void {
    const known = this.#logs.get(log.conversation);
    if (known !== undefined) {
      this.#compare(log, known);
      return;
    }
    const rows = new Map<number, FinalRow>();
    const names = new Map<string, number>();
    let previous = 0;
    let stamp = 0;
    for (const row of log.rows) {
      if (row.sequence !== previous + 1)
        this.#broken('not-dense', `${log.conversation}: ${row.sequence} follows ${previous}`);
      // A decrease larger than this threshold is allowed, because it can be caused by a clock correction.
      if (row.timeMs < stamp && stamp - row.timeMs <= CLOCK_CORRECTION_MS_MIN)
        this.#broken('stamp-falls', `${log.conversation}: the stamp falls at ${row.sequence}`);
      previous = row.sequence;
      stamp = row.timeMs;
      rows.set(row.sequence, row);
      if (!row.server) this.#checkRow(log.conversation, row, names);
    }
    this.#logs.set(log.conversation, rows);
  }

  #checkRow(conversation: string, row: FinalRow, names: Map<string, number>): void {
    for (const name of [
      row.clientMessageId,
      row.outbox === '' ? '' : `${row.outbox}/${row.clientSeq}`,
    ]) {
      if (name === '') continue;
      const first = names.get(name);
      if (first !== undefined)
        this.#broken(
          'duplicate',
          `${conversation}: ${name} stands at ${first} and at ${row.sequence}`,
        );
      names.set(name, row.sequence);
    }
    const op = this.#byName.get(toMessageKey(conversation, row.clientMessageId));
    if (op === undefined)
      this.#broken(
        'phantom',
        `${conversation}/${row.sequence}: nobody sent ${row.clientMessageId}`,
      );
    else if (row.content !== '' && row.content !== op.invoked.content)
      this.#broken('altered', `${conversation}/${row.sequence} has other content than was sent`);
    else if (row.sender !== op.invoked.user)
      this.#broken('altered', `${conversation}/${row.sequence} has another sender`);
  }

  #compare(log: FinalLog, known: ReadonlyMap<number, FinalRow>): void {
    if (log.rows.length !== known.size)
      this.#broken(
        'replicas-differ',
        `${log.conversation}: ${log.rows.length} rows against ${known.size}`,
      );
    for (const row of log.rows) {
      const other = known.get(row.sequence);
      if (
        other?.clientMessageId !== row.clientMessageId ||
        other.timeMs !== row.timeMs ||
        other.content !== row.content
      )
        this.#broken(
          'replicas-differ',
          `${log.conversation}/${row.sequence} differs between readers`,
        );
    }
  }

  #checkSend({ invoked, committed, refused }: Op): void {
    const rows = this.#logs.get(invoked.conversation);
    if (rows === undefined) {
      if (committed !== undefined) this.#broken('lost', `${invoked.op}: its conversation is gone`);
      return;
    }
    if (committed === undefined) {
      if (refused && this.#isInLog(rows, invoked))
        this.#broken(
          'refused-but-there',
          `${invoked.op} was permanently rejected but appears in the log`,
        );
      return;
    }
    const row = rows.get(committed.sequence);
    if (row === undefined)
      this.#broken(
        'lost',
        `${invoked.op} was acknowledged at ${committed.sequence} and is not there`,
      );
    else if (row.clientMessageId !== invoked.clientMessageId)
      this.#broken(
        'wrong-answer',
        `${invoked.op} was acknowledged at ${committed.sequence}, where another message stands`,
      );
    else if (row.timeMs !== committed.timeMs)
      this.#broken('wrong-answer', `${invoked.op}: its time changed after the acknowledgement`);
  }

  #isInLog(rows: ReadonlyMap<number, FinalRow>, invoked: InvokedEvent): boolean {
    for (const row of rows.values())
      if (row.clientMessageId === invoked.clientMessageId) return true;
    return false;
  }

  /** Within one outbox and conversation, client sequence numbers must increase in log order. */
  #checkFifo(): void {
    for (const [conversation, rows] of this.#logs) {
      const last = new Map<string, number>();
      for (const row of rows.values()) {
        if (row.server || row.outbox === '') continue;
        const before = last.get(row.outbox) ?? 0;
        if (row.clientSeq <= before)
          this.#broken(
            'fifo',
            `${conversation}/${row.sequence}: number ${row.clientSeq} of its outbox stands behind ${before}`,
          );
        last.set(row.outbox, row.clientSeq);
      }
    }
  }

  /** A send that starts after another send has committed must have a higher sequence number. */
  #checkRealTime(events: readonly HistoryEvent[]): void {
    const highest = new Map<string, { at: number; sequence: number; before: number }>();
    const floor = new Map<string, number>();
    for (const event of sortByTime(events)) {
      if (event.is === 'committed') {
        const op = this.#ops.get(event.op);
        if (op === undefined) continue;
        const conversation = op.invoked.conversation;
        const bound = floor.get(event.op) ?? 0;
        if (event.sequence <= bound && op.committed === event)
          this.#broken(
            'real-time',
            `${event.op} was sent after ${bound} was acknowledged and got ${event.sequence}`,
          );
        const known = highest.get(conversation);
        if (known === undefined)
          highest.set(conversation, { at: event.at, sequence: event.sequence, before: 0 });
        else if (event.sequence > known.sequence) {
          known.before = known.at < event.at ? known.sequence : known.before;
          known.at = event.at;
          known.sequence = event.sequence;
        }
      } else if (event.is === 'invoked' && !floor.has(event.op)) {
        const known = highest.get(event.conversation);
        if (known !== undefined)
          floor.set(event.op, known.at < event.at ? known.sequence : known.before);
      }
    }
  }

  #checkReaders(events: readonly HistoryEvent[]): void {
    const cursors = new Map<string, number>();
    const removedAt = new Map<string, number>();
    const deleted = new Map<string, number>();
    for (const event of sortByTime(events)) {
      switch (event.is) {
        case 'seen':
          this.#checkSeen(event, cursors, removedAt, deleted);
          break;
        case 'jumped':
          cursors.set(`${event.reader} ${event.conversation}`, event.to === 0 ? -1 : event.to - 1);
          break;
        case 'removed':
        case 'joined':
          this.#moved(event, removedAt);
          break;
        case 'deleted':
          deleted.set(`${event.conversation}/${event.sequence}`, event.at);
          break;
        default:
      }
    }
  }

  #moved(event: RemovedEvent | JoinedEvent, removedAt: Map<string, number>): void {
    const key = `${event.user} ${event.conversation}`;
    if (event.is === 'removed') removedAt.set(key, event.sequence);
    else removedAt.delete(key);
  }

  // biome-ignore format: one signature
  #checkSeen(event: SeenEvent, cursors: Map<string, number>, removedAt: ReadonlyMap<string, number>, deleted: ReadonlyMap<string, number>): void {
    const place = `${event.conversation}/${event.sequence}`;
    const row = this.#logs.get(event.conversation)?.get(event.sequence);
    if (row === undefined) this.#broken('phantom', `${event.reader} saw ${place}, which is not in the log`);
    else if (row.clientMessageId !== event.clientMessageId) this.#broken('replicas-differ', `${event.reader} saw another message at ${place}`);
    else if (event.content !== '' && row.content !== '' && event.content !== row.content) this.#broken('altered', `${event.reader} saw other content at ${place}`);
    const gone = removedAt.get(`${event.user} ${event.conversation}`);
    if (gone !== undefined && event.sequence > gone) this.#broken('shown-after-removal', `${event.reader} saw ${place} after removal at ${gone}`);
    const erased = deleted.get(place);
    if (erased !== undefined && erased < event.at && event.content !== '') this.#broken('deleted-served', `${event.reader} got the text of ${place} after its deletion`);
    if (event.from !== 'push') return;
    const key = `${event.reader} ${event.conversation}`;
    const before = cursors.get(key);
    if (before !== undefined && before >= 0) {
      if (event.sequence === before) this.#broken('reader-repeats', `${event.reader} saw ${place} twice`);
      else if (event.sequence < before) this.#broken('reader-order', `${event.reader} saw ${place} after ${before}`);
      else if (event.sequence > before + 1) this.#skips.push({ event, before });
    }
    cursors.set(key, event.sequence);
  }

  /** A row that a device skipped on one connection may have been fetched on a later one. */
  #checkSkips(events: readonly HistoryEvent[]): void {
    const got = new Set<string>();
    if (this.#history.mayLosePushes === true)
      for (const event of events)
        if (event.is === 'seen') got.add(describeSeen(event, event.sequence));
    for (const { event, before } of this.#skips) {
      const { reader, conversation, sequence } = event;
      let missing = before + 1;
      while (missing < sequence && got.has(describeSeen(event, missing))) missing++;
      if (missing === sequence) continue;
      const text = `${reader} saw ${conversation}/${sequence} after ${before} without a gap`;
      this.#broken('reader-skips', text);
    }
  }

  #checkMarkers(events: readonly HistoryEvent[]): void {
    const last = new Map<string, { delivered: number; read: number }>();
    for (const event of sortByTime(events)) {
      if (event.is !== 'marked') continue;
      const key = `${event.reader} ${event.user} ${event.conversation}`;
      const before = last.get(key) ?? { delivered: 0, read: 0 };
      if (event.deliveredThrough < before.delivered || event.readThrough < before.read)
        this.#broken(
          'mark-falls',
          `${event.user} in ${event.conversation}: ${event.deliveredThrough}/${event.readThrough} after ${before.delivered}/${before.read}`,
        );
      if (event.readThrough > event.deliveredThrough || event.deliveredThrough > event.head)
        this.#broken(
          'mark-beyond',
          `${event.user} in ${event.conversation}: read ${event.readThrough}, delivered ${event.deliveredThrough}, head ${event.head}`,
        );
      last.set(key, { delivered: event.deliveredThrough, read: event.readThrough });
    }
  }
}

const orders = new WeakMap<readonly HistoryEvent[], readonly HistoryEvent[]>();

/** A reader's name is the device name followed by its connection number. */
function describeSeen({ reader, conversation }: SeenEvent, sequence: number): string {
  return `${reader.replace(/#.*$/, '')} ${conversation}/${sequence}`;
}

function sortByTime(events: readonly HistoryEvent[]): readonly HistoryEvent[] {
  const known = orders.get(events);
  if (known !== undefined) return known;
  const order = [...events].sort((a, b) => a.at - b.at);
  orders.set(events, order);
  return order;
}

function toMessageKey(conversation: string, clientMessageId: string): string {
  return `${conversation} ${clientMessageId}`;
}
