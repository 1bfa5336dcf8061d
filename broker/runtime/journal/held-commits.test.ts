import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { COMMAND_HEADER_BYTES, COMMAND_OFFSET } from '../../../core/commands/command.ts';
import { newRawId } from '../../../core/ids.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import type { CommitResponse, Responder } from '../commands/pending-responses.ts';
import { Courier } from './courier.ts';
import { HELD_COMMITS_MAX, HeldCommits } from './held-commits.ts';

const [ANN, BOB] = [newRawId(1), newRawId(2)];

function createFixture() {
  const timers = new VirtualTime();
  const deliveries: number[] = [];
  const outcomes: string[] = [];
  const courier = new Courier({
    shards: 1,
    getShard: () => 0,
    timers,
    submit: (_shard, _command, _responder, request) => void deliveries.push(request),
    publish: () => undefined,
    onDelivered: (conversation) => held.onDelivered(conversation),
  });
  const held: HeldCommits = new HeldCommits({ courier, timers });
  courier.finishScan();
  courier.activate();
  const responder: Responder = {
    onCommit: () => void outcomes.push('commit'),
    refused: (_, { reason }) => void outcomes.push(reason),
  };
  let index = 0;
  /** The caller adds Ann to the conversation. */
  const addAnn = (caller: Uint8Array, conversation = newRawId(3)): void => {
    const command = new Uint8Array(COMMAND_HEADER_BYTES);
    command.set(caller, COMMAND_OFFSET.caller);
    const member = { user: ANN, joined: true, sequence: 1 };
    const wrapped = held.wrap(responder, command, { conversation, members: [member] });
    courier.onChange({ ...member, conversation, index: ++index });
    wrapped.onCommit(index, { index } as CommitResponse);
  };
  const deliver = (): void => courier.onCommit(deliveries.shift() ?? assert.fail());
  return { timers, held, outcomes, addAnn, deliver };
}

describe('held commits', () => {
  it('are confirmed only after earlier joins are delivered, and again after a split', () => {
    const { held, outcomes, addAnn, deliver } = createFixture();
    addAnn(ANN);
    assert.deepEqual([outcomes, held.confirm(1, 1)], [['commit'], false]);
    addAnn(ANN);
    deliver();
    assert.deepEqual([outcomes.length, held.confirm(2, 1), held.confirm(2, 2)], [1, true, false]);
    deliver();
    assert.deepEqual([outcomes.length, held.confirm(2, 2)], [2, true]);
  });

  it("never acknowledge the caller's undelivered join, but do not wait long for another user's", async () => {
    const { timers, held, outcomes, addAnn } = createFixture();
    held.confirm(0, 1);
    addAnn(ANN);
    addAnn(BOB);
    await timers.advance(1100);
    assert.deepEqual(outcomes, ['commit']);
    await timers.advance(20_000);
    assert.deepEqual(outcomes, ['commit', 'DEADLINE']);
  });

  it('are limited, and each receives one response when leadership is lost', () => {
    const { held, outcomes, addAnn, deliver } = createFixture();
    held.confirm(0, 1);
    for (let i = 0; i <= HELD_COMMITS_MAX; i++) addAnn(ANN);
    addAnn(BOB);
    assert.deepEqual(outcomes.splice(0), ['COMMIT_UNKNOWN', 'commit']);
    held.stop();
    deliver();
    assert.deepEqual([outcomes.length, ...new Set(outcomes)], [HELD_COMMITS_MAX, 'COMMIT_UNKNOWN']);
  });
});
