import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { utf8 } from '../../core/bytes.ts';
import { directConversationRaw, encodeId, newRawId } from '../../core/ids.ts';
import type { TypingSignal } from '../../core/wire/typing-signal.ts';
import { LivePreviews } from './live-previews.ts';
import type { ReadContext } from './read-context.ts';

const USER = newRawId(1);
const conversationId = encodeId('cnv', directConversationRaw(USER, newRawId(2)));
const toId = (id: number) => new Uint8Array(16).fill(id);

/** The rules of sending are tested against a real server, in tests/system/messaging/live-preview-cases.ts. */
function setUp(memberCount: number) {
  const state = { nowMs: 0, storedId: 0, signals: [] as TypingSignal[] };
  const view = {
    memberCount,
    keeping: { keepMs: 0, byOperator: false },
    getMembership: () => 'member',
    me: () => ({ historyFrom: 1, hidden: [] }),
    findSlot: () => 0,
    checkSender: () => undefined,
    hasSent: (_: Uint8Array, id: Uint8Array) => id[0] === state.storedId,
  };
  const reads = {
    getShard: () => 0,
    readIndex: () => 1,
    loadConversation: () => view,
    isQuarantined: () => false,
    sendTyping: (_: unknown, signal: TypingSignal) => state.signals.push(signal),
  };
  const context = { reads, caller: { user: USER } } as unknown as ReadContext;
  const previews = new LivePreviews({ nowMs: () => state.nowMs, monotonicMs: () => state.nowMs });
  const request = {
    conversationId,
    markdown: utf8('a'),
    threadRoot: 0,
    replyTo: 0,
    stopped: false,
  };
  const update = async (id: number) => {
    previews.expire();
    const { response } = await previews.update(context, { ...request, clientMessageId: toId(id) });
    return response as { intervalMs: number; textHidden?: boolean; stopRequested?: boolean };
  };
  const stop = (id: number) =>
    previews.requestStop(context, { conversationId, sender: USER, clientMessageId: toId(id) });
  return { state, update, stop };
}

describe('the limits of live previews', () => {
  it('shows a ninth preview as typing until another is stored or expires', async () => {
    const { state, update } = setUp(2);
    for (let id = 1; id <= 8; id++) assert.equal((await update(id)).textHidden, undefined);
    assert.equal((await update(9)).textHidden, true);
    assert.deepEqual(state.signals.at(-1), { user: USER, isTyping: true });
    state.storedId = 1;
    assert.equal((await update(9)).textHidden, undefined);
    state.nowMs = 5999;
    assert.equal((await update(10)).textHidden, true);
    state.nowMs = 6000;
    assert.equal((await update(10)).textHidden, undefined);
  });

  for (const [members, intervalMs, perSecond] of [
    [2, 200, 80],
    [1000, 200, 10],
    [10_000, 2000, 8],
  ] as const)
    it(`accepts ${perSecond} updates per second for ${members} members`, async () => {
      const { state, update } = setUp(members);
      for (let i = 0; i < perSecond; i++) assert.equal((await update(1)).intervalMs, intervalMs);
      await assert.rejects(update(1), { reason: 'RATE_LIMITED', retryAfterMs: 1000 });
      state.nowMs = 1000;
      await update(1);
      assert.equal(state.signals.length, perSecond + 1);
    });

  it('keeps a request to stop only while its preview runs', async () => {
    const { state, update, stop } = setUp(2);
    await stop(1);
    assert.equal((await update(1)).stopRequested, false);
    await stop(1);
    for (const [afterMs, isKept] of [
      [5999, true],
      [5999, true],
      [6000, false],
    ] as const) {
      state.nowMs += afterMs;
      assert.equal((await update(1)).stopRequested, isKept);
    }
  });
});
