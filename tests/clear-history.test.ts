/** Runs the gateway's routine against the conversation machine, while another member keeps sending. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { DirectFixture } from '../broker/conversation/test-kit.ts';
import { encodeId } from '../core/ids.ts';
import { setMyState } from '../api/conversations/conversation-calls.ts';
import { createCaller } from '../gateways/testing/scripted-protocol.ts';

/** Clears B's history. A mentions B between the proposal and the commit of each command. */
function clearDuringSends(direct: DirectFixture, clearedThrough: number): void {
  const { shard, id, a, b } = direct;
  const request = {
    conversationId: encodeId('cnv', id),
    hide: [],
    updateMask: [],
    me: { clearedThrough },
  };
  const routine = setMyState(request as never, createCaller(b));
  for (let step = routine.next([]); step.done !== true;) {
    const results = step.value.map((next) => {
      if (next.ask !== 'command') return { me: shard.getMyView(id, b) };
      const entry = shard.propose(next.bytes);
      direct.send(a, { mentions: [b] });
      return shard.commit(entry).answer;
    });
    step = routine.next(results);
  }
}

describe('clearing the history while messages arrive', () => {
  for (const [through, cleared, visible] of [
    [2, 2, 3],
    [3, 3, 2],
    [1000, 3, 2],
  ] as const)
    it(`counts only visible messages as unread or as mentions (through ${through} of 3)`, () => {
      const direct = new DirectFixture();
      const { shard, id, a, b } = direct;
      shard.settings({});
      for (let i = 0; i < 3; i++) direct.send(a, { mentions: [b] });
      shard.hide(id, b, 1);
      clearDuringSends(direct, through);
      const { clearedThrough, unreadCount, mentionCount } = shard.getMyView(id, b);
      assert.deepEqual([clearedThrough, unreadCount, mentionCount], [cleared, visible, visible]);
    });
});
