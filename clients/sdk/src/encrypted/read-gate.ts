/**
 * Keeps read markers from reporting an undecrypted message as read. Markers are cumulative, so a marker stops before a
 * message whose key may still arrive. If the key will never arrive, this device first reports the message to the other
 * members, whose devices then exclude it from the marker.
 */
import { findHoles, findSpan, type Span } from '../log/ranges.ts';
import { getThreadFields } from '../log/thread-summary.ts';
import type { ConversationLog } from '../log/conversation-log.ts';
import type { EncryptionPort } from '../e2ee/e2ee-interface.ts';
import type { ConversationId, Cursor, Message, Sequence } from '../protocol/contract.ts';
import { ClientError } from '../protocol/errors.ts';
import type { EncryptionContext, ReadRange } from './encryption-interface.ts';
import { canSendUpdate, sendUpdate } from './group-info.ts';
import { REPORTED_SPANS_MAX, type SealedRecords } from './sealed-records.ts';

const PAGE_ROWS = 100;
/** The pause after the server rejects a report, for example because only admins can post. */
const REPORT_PAUSE_MS = 60_000;
const REFETCH_PAUSE_MS = 10_000;

export class ReadGate {
  readonly #context: EncryptionContext;
  readonly #records: SealedRecords;
  readonly #getPort: () => EncryptionPort | undefined;
  /** The latest check of each conversation. Checks run in order, so that a message is reported once. */
  readonly #running = new Map<ConversationId, Promise<unknown>>();
  /** A check that has not started yet, keyed by conversation and thread. Later requests replace its range. */
  readonly #queued = new Map<string, { range: ReadRange; result: Promise<Sequence> }>();
  readonly #fetches = new Map<ConversationId, { through: Sequence; atMs: number }>();
  readonly #rejectedAtMs = new Map<ConversationId, number>();
  /** The row through which `reportLost` has found nothing more to report. */
  readonly #scanned = new Map<ConversationId, Cursor>();

  constructor(
    context: EncryptionContext,
    records: SealedRecords,
    getPort: () => EncryptionPort | undefined,
  ) {
    this.#context = context;
    this.#records = records;
    this.#getPort = getPort;
  }

  /** Resolves with the marker that can be reported. After a failure, that is 0. */
  check(id: ConversationId, range: ReadRange): Promise<Sequence> {
    return this.#enqueue(id, range.root ?? 0, range, (latest) => this.#check(id, latest));
  }

  /** Reports the unread messages through this row that are lost for good. Does not move the marker. */
  reportLost(id: ConversationId, through: Sequence): void {
    void this.#enqueue(id, 'lost', { after: 0, through }, (latest) =>
      this.#reportUnread(id, latest.through).then(() => 0),
    );
  }

  #enqueue(
    id: ConversationId,
    kind: Sequence | 'lost',
    range: ReadRange,
    run: (latest: ReadRange) => Promise<Sequence>,
  ): Promise<Sequence> {
    const key = `${id}/${kind}`;
    const queued = this.#queued.get(key);
    if (queued !== undefined) {
      queued.range = range;
      return queued.result;
    }
    const result = (this.#running.get(id) ?? Promise.resolve()).then(async () => {
      const latest = this.#queued.get(key)?.range ?? range;
      this.#queued.delete(key);
      const marker = await run(latest).catch(() => 0);
      if (this.#running.get(id) === result) this.#running.delete(id);
      return marker;
    });
    this.#queued.set(key, { range, result });
    this.#running.set(id, result);
    return result;
  }

  /** Allows the next check to fetch at once, after a reconnect or when keys have arrived. */
  allowFetch(id: ConversationId): void {
    this.#fetches.delete(id);
  }

  stop(): void {
    this.#fetches.clear();
    this.#running.clear();
    this.#queued.clear();
    this.#rejectedAtMs.clear();
    this.#scanned.clear();
  }

  async #reportUnread(id: ConversationId, through: Sequence): Promise<void> {
    await this.#context.sync().settled();
    const log = this.#context.client.getLog(id);
    const port = this.#getPort();
    if (log === undefined || port === undefined || !canSendUpdate(log.resource)) return;
    const { epoch } = log;
    const scanned = this.#scanned.get(id);
    const read = Math.max(log.receipts.reported.read, log.resource.me?.readThrough ?? 0);
    const after = Math.max(read, scanned?.epoch === epoch ? (scanned.sequence ?? 0) : 0);
    if (through <= after) return;
    const { marker, lost } = await this.#scan(log, { after, through }, port, false);
    if (log.epoch === epoch && (lost.length === 0 || (await this.#report(id, lost))))
      this.#scanned.set(id, { epoch, sequence: marker });
  }

  async #check(id: ConversationId, requested: ReadRange): Promise<Sequence> {
    const log = this.#context.client.getLog(id);
    const port = this.#getPort();
    if (log === undefined || port === undefined) return 0;
    const { epoch } = log;
    await this.#records.load();
    await this.#context.sync().settled();
    const isThread = requested.root !== undefined;
    // An earlier check may have moved the local marker back since this one was requested.
    const through = Math.min(requested.through, isThread ? Infinity : log.unread.readThrough);
    const range = { ...requested, through };
    const { marker, lost, isHeldDecrypted } = await this.#scan(log, range, port);
    const { held } = this.#records.peek(id) ?? {};
    if (!isThread && held !== undefined && isHeldDecrypted && through <= held.through) {
      // The user saw only placeholders, so the messages become unread again.
      this.#context.client.rewindRead(log, Math.max(held.from - 1, log.receipts.reported.read));
      await this.#hold(log, { from: held.from, through: 0 });
      return 0;
    }
    const isReported = lost.length === 0 || (await this.#report(id, lost));
    const safe = isReported ? marker : (lost[0]?.from ?? 1) - 1;
    if (this.#getPort() === undefined || log.epoch !== epoch) return 0;
    if (!isThread) await this.#hold(log, { from: safe + 1, through: range.through });
    return safe;
  }

  /** Finds the first message whose key may still arrive, and the messages before it that are lost for good. */
  async #scan(
    log: ConversationLog,
    { after, through, root }: ReadRange,
    port: EncryptionPort,
    limitsFetches = true,
  ): Promise<{ marker: Sequence; lost: Span[]; isHeldDecrypted: boolean }> {
    const me = this.#context.client.me();
    const reported = (log.resource.undecrypted ?? []).filter(({ userId }) => userId === me);
    const lost: Span[] = [];
    const heldFrom = this.#records.peek(log.id)?.held?.from;
    let isHeldDecrypted = false;
    let isAdjacent = false;
    const start = Math.max(after + 1, log.first, log.resource.encryptedFrom ?? 0);
    let isFetching = !limitsFetches;
    for (let from = start; from <= through; from += PAGE_ROWS) {
      const span = { from, through: Math.min(through, from + PAGE_ROWS - 1) };
      if (root === undefined && !isFetching && findHoles(log.ranges, span).length > 0) {
        this.#startFetch(log.id, through);
        isFetching = true;
      }
      const messages = (await this.#read(log, span, root)).filter(
        (message) => message.senderUserId !== me && isMessage(message),
      );
      isHeldDecrypted ||= messages.some(
        (each) => each.sequence === heldFrom && each.content?.message,
      );
      const rows = messages.flatMap(({ content, ...row }) =>
        content?.sealed && !reported.some((each) => findSpan([each], row.sequence))
          ? [{ ...row, sealed: content.sealed }]
          : [],
      );
      const gone = rows.length === 0 ? [] : ((await port.findLost?.(log.id, rows)) ?? []);
      for (const { sequence } of messages) {
        const isLost = gone.includes(sequence);
        if (!isLost && rows.some((row) => row.sequence === sequence))
          return { marker: sequence - 1, lost, isHeldDecrypted };
        // Other threads are not scanned, so a span in a thread must not cover their messages.
        const extendsLast =
          (isAdjacent && root === undefined) || lost.length === REPORTED_SPANS_MAX;
        if (isLost)
          lost.push({ from: (extendsLast && lost.pop()?.from) || sequence, through: sequence });
        isAdjacent = isLost;
      }
    }
    return { marker: through, lost, isHeldDecrypted };
  }

  /** Every stored page triggers another check. If a small cache evicts the page, that check must not fetch it again. */
  #startFetch(id: ConversationId, through: Sequence): void {
    const atMs = this.#context.client.host.monotonicMs();
    const last = this.#fetches.get(id);
    if (last !== undefined && through <= last.through && atMs - last.atMs < REFETCH_PAUSE_MS)
      throw new ClientError('RATE_LIMITED', 'these messages were just checked');
    this.#fetches.set(id, { through, atMs });
  }

  /** A marker also covers messages that this device has not loaded, so those are fetched. */
  async #read(
    log: ConversationLog,
    span: Span,
    root: Sequence | undefined,
  ): Promise<readonly Message[]> {
    const { history } = this.#context.client;
    const range = { ...span, limit: PAGE_ROWS, isNewest: false };
    const holes = root === undefined ? findHoles(log.ranges, span) : [];
    const messages = new Map<Sequence, Message>();
    for (const message of await history.readMessages(log.id, range))
      messages.set(message.sequence, message);
    // A page of large messages can be short.
    for (let after = (holes[0]?.from ?? Infinity) - 1; after < span.through;) {
      const page = await history.readPage(log.id, { after, limit: span.through - after });
      for (const message of page.messages ?? []) messages.set(message.sequence, message);
      const last = page.messages?.at(-1)?.sequence ?? after;
      after = page.cut === true && last > after ? last : Infinity;
    }
    return [...messages.values()]
      .filter((each) => root === undefined || getThreadFields(each).threadRoot === root)
      .filter(({ sequence }) => sequence <= span.through)
      .sort((a, b) => a.sequence - b.sequence);
  }

  async #report(id: ConversationId, undecrypted: readonly Span[]): Promise<boolean> {
    const { client } = this.#context;
    const pausedMs = client.host.monotonicMs() - (this.#rejectedAtMs.get(id) ?? -Infinity);
    if (pausedMs < REPORT_PAUSE_MS || !client.mayWrite()) return false;
    const ref = sendUpdate(client, id, { fields: [], undecrypted });
    try {
      const { sequence } = await ref.accepted;
      // The row may not have been pushed yet, and the next check must not report these messages again.
      await client.history.readPage(id, { after: sequence - 1, limit: 1 });
      return true;
    } catch {
      ref.cancel();
      this.#rejectedAtMs.set(id, client.host.monotonicMs());
      return false;
    }
  }

  /** Records the rows that only this device treats as read. */
  async #hold(log: ConversationLog, span: Span): Promise<void> {
    const record = this.#records.of(log.id, log.epoch);
    const held = span.from <= span.through ? span : undefined;
    // The server still counts the held messages, and its count applies until the local marker reaches the head.
    const isAtEnd = span.through >= (log.resource.lastMessage?.sequence ?? 0);
    if (held !== undefined && isAtEnd && log.unread.readThrough < log.unread.head)
      this.#context.sync().push({ is: 'read', conversationId: log.id, sequence: log.unread.head });
    if (held?.from === record.held?.from && held?.through === record.held?.through) return;
    record.held = held;
    await this.#context.store.writeCache([this.#records.toPut(log.id)]);
  }
}

/** Returns false for deleted messages and for rows that do not appear in the timeline. */
function isMessage({ content }: Message): boolean {
  return content?.message !== undefined || content?.sealed?.countable === true;
}
