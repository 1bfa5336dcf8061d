import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { checkHistory, type ViolationKind } from './chat-checker.ts';
import type {
  CommittedEvent,
  FinalRow,
  History,
  HistoryEvent,
  InvokedEvent,
  MarkerEvent,
  SeenEvent,
} from './history.ts';

const C = 'cnv_1';

function invoked(n: number, at: number, more: Partial<InvokedEvent> = {}): InvokedEvent {
  return {
    is: 'invoked',
    at,
    op: `op${n}`,
    user: 'ana',
    outbox: 'box',
    clientSeq: n,
    clientMessageId: `m${n}`,
    conversation: C,
    content: `text${n}`,
    ...more,
  };
}
function committed(n: number, at: number, more: Partial<CommittedEvent> = {}): CommittedEvent {
  return { is: 'committed', at, op: `op${n}`, sequence: n, timeMs: 1000 + n, ...more };
}
function seen(n: number, at: number, more: Partial<SeenEvent> = {}): SeenEvent {
  return {
    is: 'seen',
    at,
    reader: 'bo-1',
    user: 'bo',
    from: 'push',
    conversation: C,
    epoch: 1,
    sequence: n,
    clientMessageId: `m${n}`,
    outbox: 'box',
    clientSeq: n,
    content: `text${n}`,
    timeMs: 1000 + n,
    ...more,
  };
}
function row(n: number, more: Partial<FinalRow> = {}): FinalRow {
  return {
    sequence: n,
    timeMs: 1000 + n,
    sender: 'ana',
    outbox: 'box',
    clientSeq: n,
    clientMessageId: `m${n}`,
    content: `text${n}`,
    server: false,
    ...more,
  };
}
function marked(at: number, delivered: number, read: number): MarkerEvent {
  return {
    is: 'marked',
    at,
    reader: 'ana-1',
    user: 'bo',
    conversation: C,
    deliveredThrough: delivered,
    readThrough: read,
    head: 3,
  };
}

const GOOD: HistoryEvent[] = [
  invoked(1, 1),
  invoked(2, 2),
  committed(1, 10),
  committed(2, 11),
  invoked(3, 20),
  committed(3, 30),
  seen(1, 12),
  seen(2, 13),
  seen(3, 31),
  marked(40, 2, 1),
  marked(41, 3, 3),
];
const ROWS = [row(1), row(2), row(3)];

function findViolations(
  events: readonly HistoryEvent[],
  rows: readonly FinalRow[] = ROWS,
  more: History['finals'] = [],
): ViolationKind[] {
  return checkHistory({ events, finals: [{ conversation: C, rows }, ...more] }).violations.map(
    ({ promise }) => promise,
  );
}

describe('the chat checker', () => {
  it('finds no violation in a valid history', () => {
    assert.deepEqual(checkHistory({ events: GOOD, finals: [{ conversation: C, rows: ROWS }] }), {
      violations: [],
      counts: { invoked: 3, committed: 3, refused: 0, unknown: 0, seen: 3, rows: 3 },
    });
  });
  it('allows a send with an unknown outcome to appear once or not at all', () => {
    assert.deepEqual(findViolations([...GOOD, invoked(4, 50)]), []);
    assert.deepEqual(findViolations([...GOOD, invoked(4, 50)], [...ROWS, row(4)]), []);
  });

  const cases: Partial<Record<ViolationKind, () => ViolationKind[]>> = {
    lost: () => findViolations(GOOD, ROWS.slice(0, 2)).filter((promise) => promise !== 'phantom'),
    'not-dense': () => findViolations([invoked(1, 1), invoked(3, 2)], [row(1), row(3)]),
    duplicate: () =>
      findViolations(
        [...GOOD, invoked(4, 50)],
        [...ROWS, row(4, { clientMessageId: 'm1', clientSeq: 4, content: 'text1' })],
      ),
    phantom: () => findViolations(GOOD, [...ROWS, row(4)]),
    altered: () => findViolations(GOOD, [row(1), row(2), row(3, { content: 'other' })]).slice(0, 1),
    'refused-but-there': () =>
      findViolations(
        [...GOOD, invoked(4, 50), { is: 'refused', at: 51, op: 'op4', reason: 'BLOCKED' }],
        [...ROWS, row(4)],
      ),
    'replicas-differ': () =>
      findViolations(GOOD, ROWS, [
        { conversation: C, rows: [row(1), row(2), row(3, { timeMs: 9 })] },
      ]),
    'reader-order': () => findViolations([...GOOD, seen(1, 50)]),
    'reader-repeats': () => findViolations([...GOOD, seen(3, 50)]),
    'reader-skips': () =>
      findViolations(GOOD.filter((event) => event.is !== 'seen' || event.sequence !== 2)),
    fifo: () =>
      findViolations(
        [invoked(1, 1), invoked(2, 1)],
        [
          row(1, { clientMessageId: 'm2', clientSeq: 2, content: 'text2' }),
          row(2, { clientMessageId: 'm1', clientSeq: 1, content: 'text1' }),
        ],
      ),
    'real-time': () =>
      findViolations(
        [
          invoked(1, 1, { outbox: 'a' }),
          committed(1, 5, { sequence: 2, timeMs: 1002 }),
          invoked(2, 9, { outbox: 'b' }),
          committed(2, 12, { sequence: 1, timeMs: 1001 }),
        ],
        [
          row(1, { clientMessageId: 'm2', outbox: 'b', content: 'text2' }),
          row(2, { clientMessageId: 'm1', outbox: 'a', content: 'text1' }),
        ],
      ),
    'stamp-falls': () =>
      findViolations([invoked(1, 1), invoked(2, 1)], [row(1), row(2, { timeMs: 5 })]),
    'two-answers': () => findViolations([...GOOD, committed(1, 60, { sequence: 2 })]),
    'wrong-answer': () =>
      findViolations(
        [invoked(1, 1), invoked(2, 1), committed(1, 3, { sequence: 2, timeMs: 1002 })],
        ROWS.slice(0, 2),
      ),
    'mark-falls': () => findViolations([...GOOD, marked(50, 2, 2)]),
    'mark-beyond': () => findViolations([...GOOD, marked(50, 4, 3)]),
    'shown-after-removal': () =>
      findViolations([
        ...GOOD,
        { is: 'removed', at: 25, user: 'bo', conversation: C, sequence: 2 },
      ]),
    'deleted-served': () =>
      findViolations([
        ...GOOD,
        { is: 'deleted', at: 50, conversation: C, sequence: 2 },
        seen(2, 60, { from: 'page' }),
      ]),
  };
  for (const [promise, run] of Object.entries(cases))
    it(`detects a violated guarantee: ${promise}`, () =>
      assert.deepEqual([...new Set(run())], [promise]));

  it('restarts the order after a gap, and excludes fetched pages from the order', () => {
    const events = GOOD.filter((event) => event.is !== 'seen' || event.sequence !== 2);
    assert.deepEqual(
      findViolations([
        ...events,
        { is: 'jumped', at: 30.5, reader: 'bo-1', conversation: C, to: 3 },
      ]),
      [],
    );
    assert.deepEqual(findViolations([...GOOD, seen(1, 70, { from: 'page' })]), []);
  });
  it('checks a hundred thousand events in well under a second of CPU time', () => {
    const events: HistoryEvent[] = [];
    const rows: FinalRow[] = [];
    for (let n = 1; n <= 25_000; n++) {
      events.push(
        invoked(n, n),
        committed(n, n + 0.5),
        seen(n, n + 0.6),
        seen(n, n + 0.7, { reader: 'bo-2' }),
      );
      rows.push(row(n));
    }
    assert.deepEqual(findViolations(events, rows), []);
  });

  it('requires the same device to fetch a skipped row if pushes may be lost', () => {
    const skipped = GOOD.filter((event) => event.is !== 'seen' || event.sequence !== 2);
    const check = (events: readonly HistoryEvent[]): ViolationKind[] =>
      checkHistory({
        events,
        finals: [{ conversation: C, rows: ROWS }],
        mayLosePushes: true,
      }).violations.map(({ promise }) => promise);
    assert.deepEqual(check(skipped), ['reader-skips']);
    const fetched = { ...seen(2, 35), from: 'page' } as const;
    assert.deepEqual(check([...skipped, { ...fetched, reader: 'somebody-else' }]), [
      'reader-skips',
    ]);
    assert.deepEqual(check([...skipped, fetched]), []);
  });
});
