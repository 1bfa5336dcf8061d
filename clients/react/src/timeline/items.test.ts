import assert from 'node:assert/strict';
import type { MessageRow, Row } from '@parley/sdk';
import { describe, it } from 'mocha';
import {
  type Item,
  type ItemOptions,
  isSending,
  buildItems,
  getPendingStates,
  RUN_GAP_MS,
} from './items.ts';

const HOUR = 3_600_000;
const NOON = Date.UTC(2026, 4, 12, 12);

function message(over: Partial<MessageRow> & { key: string }): MessageRow {
  return {
    is: 'message',
    sequence: 1,
    timeMs: NOON,
    sender: 'usr_a',
    mine: false,
    content: { text: { body: over.key } },
    deleted: false,
    edited: false,
    reactions: [],
    ...over,
  };
}

function pendingMessage(key: string, timeMs: number): MessageRow {
  const { sequence: _, ...row } = message({ key, timeMs, sender: 'usr_me', mine: true });
  return row;
}

function createOptions(over: Partial<ItemOptions> = {}): ItemOptions {
  return {
    unsent: 0,
    getDayKey: (timeMs) => new Date(timeMs).toISOString().slice(0, 10),
    decided: new Map(),
    ...over,
  };
}

function summarize(items: readonly Item[]): string {
  return items
    .map((item) => {
      if (item.is !== 'row') return item.is === 'unsent' ? `unsent${item.count}` : item.is;
      return `${item.key}${item.run.first ? '^' : ''}${item.run.last ? '$' : ''}`;
    })
    .join(' ');
}

describe('timeline items', () => {
  it('end unencrypted messages with a divider, unless the server’s notice follows them', () => {
    const [a, b] = [message({ key: 'a', sequence: 2 }), message({ key: 'b', sequence: 4 })];
    const notice = {
      is: 'service',
      key: 'on',
      sequence: 3,
      timeMs: NOON,
      encryptedBy: 'usr_a',
    } as Row;
    const build = (...rows: Row[]): string =>
      summarize(buildItems(rows, createOptions({ plaintextThrough: 2 })));
    assert.equal(build(a, notice, b), 'day a^$ on^$ b^$');
    assert.equal(build(a, b), 'day a^$ plaintext b^$');
    assert.equal(build(notice, a), 'day on^$ a^$ plaintext');
    assert.equal(build(b), 'day b^$');
  });

  it("group one sender's rows less than five minutes apart into a run", () => {
    const rows = [
      message({ key: 'a', sequence: 1 }),
      message({ key: 'b', sequence: 2, timeMs: NOON + RUN_GAP_MS - 1 }),
      message({ key: 'c', sequence: 3, timeMs: NOON + 2 * RUN_GAP_MS }),
      message({ key: 'd', sequence: 4, timeMs: NOON + 2 * RUN_GAP_MS, sender: 'usr_b' }),
    ];
    assert.equal(summarize(buildItems(rows, createOptions())), 'day a^ b$ c^$ d^$');
  });

  it('place the unread line above other users’ messages, not above own messages or events', () => {
    const rows: Row[] = [
      message({ key: 'a', sequence: 1 }),
      message({ key: 'b', sequence: 2, sender: 'usr_me', mine: true }),
      { is: 'service', key: 'c', sequence: 3, timeMs: NOON },
      message({ key: 'd', sequence: 4 }),
    ];
    assert.equal(
      summarize(buildItems(rows, createOptions({ newFrom: 2 }))),
      'day a^$ b^$ c^$ new d^$',
    );
  });

  it("keep the other rows' run objects when a row is added, so that they do not re-render", () => {
    const rows = [1, 2, 3, 4].map((sequence) => message({ key: `m${sequence}`, sequence }));
    const getRuns = (shown: readonly Row[]): unknown[] =>
      buildItems(shown, createOptions()).flatMap((item) => (item.is === 'row' ? [item.run] : []));
    const after = getRuns([...rows, pendingMessage('p', NOON)]);
    for (const [at, run] of getRuns(rows).entries()) assert.equal(after[at], run);
  });

  it('place a day separator before the first row of each day and end the run there', () => {
    const rows = [
      message({ key: 'a', sequence: 1, timeMs: NOON + 11.99 * HOUR }),
      message({ key: 'b', sequence: 2, timeMs: NOON + 12 * HOUR }),
    ];
    assert.equal(summarize(buildItems(rows, createOptions())), 'day a^$ day b^$');
  });

  it('place the unread line once, before the first unread row', () => {
    const rows = [1, 2, 3].map((sequence) => message({ key: `m${sequence}`, sequence }));
    assert.equal(
      summarize(buildItems(rows, createOptions({ newFrom: 2 }))),
      'day m1^$ new m2^ m3$',
    );
    assert.equal(summarize(buildItems(rows, createOptions({ newFrom: 9 }))), 'day m1^ m2 m3$');
  });

  it('place the unread line on a gap that contains the first unread row', () => {
    const rows: Row[] = [
      message({ key: 'a', sequence: 1 }),
      { is: 'hole', key: 'h', after: 1, before: 9 },
      message({ key: 'b', sequence: 9 }),
    ];
    assert.equal(summarize(buildItems(rows, createOptions({ newFrom: 4 }))), 'day a^$ new h^$ b^$');
  });

  it('place the unsent marker before the first row that exists only on this device', () => {
    const rows = [
      message({ key: 'a', sequence: 1 }),
      pendingMessage('p', NOON),
      pendingMessage('q', NOON),
    ];
    const items = buildItems(rows, createOptions({ unsent: 2 }));
    assert.equal(summarize(items), 'day a^$ unsent2 p^ q$');
  });

  it('count every row with a clock icon in the unsent marker, including one that is still being saved', () => {
    const saving = { is: 'SENDING', step: 'saving' } as const;
    assert.ok(isSending(saving));
    assert.ok(isSending({ is: 'SENDING', step: 'queued' }));
    const own = pendingMessage('p', NOON);
    const state = { get: () => saving, subscribe: () => () => undefined };
    const rows = [message({ key: 'a', sequence: 1, state }), { ...own, state }] as Row[];
    assert.deepEqual(getPendingStates(rows), [state]);
  });

  it('place a failed message above the unsent marker, because it is not waiting', () => {
    const failed = { is: 'FAILED', reason: 'CURSOR_TRUNCATED', retryable: true } as const;
    assert.equal(isSending(failed), false);
    const state = { get: () => failed, subscribe: () => () => undefined };
    const rows = [{ ...pendingMessage('p', NOON), state }, pendingMessage('q', NOON)];
    assert.equal(summarize(buildItems(rows, createOptions({ unsent: 1 }))), 'p^ unsent1 q$');
  });

  it('place a message with a tick above the unsent marker, even before its row has a sequence', () => {
    const sent = { is: 'SENT' } as const;
    assert.equal(isSending(sent), false);
    const state = { get: () => sent, subscribe: () => () => undefined };
    const rows = [{ ...pendingMessage('p', NOON), state }, pendingMessage('q', NOON)];
    assert.equal(summarize(buildItems(rows, createOptions({ unsent: 1 }))), 'p^ unsent1 q$');
  });

  it('do not end a run at the unsent marker, so that rows keep their height when it appears or disappears (S3)', () => {
    const mine = message({ key: 'a', sequence: 1, sender: 'usr_me', mine: true });
    const rows = [mine, pendingMessage('p', NOON)];
    assert.equal(summarize(buildItems(rows, createOptions())), 'day a^ p$');
    const unsent = createOptions({ unsent: 1 });
    assert.equal(summarize(buildItems(rows, unsent)), 'day a^ unsent1 p$');
  });

  it('do not start a new day for pending rows based on the device’s clock (web case 12)', () => {
    const rows = [message({ key: 'a', sequence: 1 }), pendingMessage('p', NOON + 48 * HOUR)];
    assert.equal(summarize(buildItems(rows, createOptions())), 'day a^$ p^$');
  });

  it('keep a row’s position in its run when it commits with the server’s time (S3)', () => {
    const decided = new Map<string, { after: string; first: boolean }>();
    const mine = message({ key: 'a', sequence: 1, sender: 'usr_me', mine: true });
    const ahead = NOON + 2 * HOUR;
    const before = buildItems([mine, pendingMessage('p', ahead)], createOptions({ decided }));
    const committed = message({ key: 'p', sequence: 2, sender: 'usr_me', mine: true });
    const after = buildItems([mine, committed], createOptions({ decided }));
    assert.equal(summarize(before), 'day a^$ p^$');
    assert.equal(summarize(after), summarize(before));
  });

  it('start a new run where another user’s row is inserted above a pending row', () => {
    const decided = new Map<string, { after: string; first: boolean }>();
    const mine = message({ key: 'a', sequence: 1, sender: 'usr_me', mine: true });
    assert.equal(
      summarize(buildItems([mine, pendingMessage('p', NOON)], createOptions({ decided }))),
      'day a^ p$',
    );
    const theirs = message({ key: 't', sequence: 2, sender: 'usr_b' });
    const rows = [mine, theirs, pendingMessage('p', NOON)];
    assert.equal(summarize(buildItems(rows, createOptions({ decided }))), 'day a^$ t^$ p^$');
  });
});
