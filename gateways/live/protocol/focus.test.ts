import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ParleyError } from '../../../core/errors.ts';
import { encodeId, newRawId } from '../../../core/ids.ts';
import { createCaller } from '../../testing/scripted-protocol.ts';
import type { GatewayContext } from '../../../api/methods/contract.ts';
import type { Effect } from './contract.ts';
import { Focus } from './focus.ts';

const ANN = newRawId(1);

function createFixture(): { focus: Focus; answer(outcome: unknown): void; effects: Effect[] } {
  const effects: Effect[] = [];
  const context = {
    features: ['presence'],
    shardCount: 4,
    isShardUnavailable: () => false,
  } as unknown as GatewayContext;
  const emit = (effect: Effect): void => void effects.push(effect);
  const focus = new Focus({ surroundings: context, caller: () => createCaller(), emit });
  const answer = (outcome: unknown): void => {
    const effect = effects.shift();
    assert.ok(effect?.is === 'run');
    effect.done(outcome, 0);
  };
  focus.set({ conversations: [], users: [encodeId('usr', ANN)] });
  return { focus, answer, effects };
}

describe('users in focus', () => {
  it('are rechecked once a shard has a leader, if the earlier check failed', () => {
    const { focus, answer, effects } = createFixture();
    answer(new ParleyError('SHARD_UNAVAILABLE', 'nobody leads'));
    assert.equal(effects.length, 0);
    focus.resync();
    answer([ANN]);
    assert.deepEqual(effects, [{ is: 'watch', users: [ANN], isAnew: false }]);
    focus.resync();
    assert.equal(effects.length, 1);
  });

  it('are rechecked if the client’s visibility changed in the meantime', () => {
    const { focus, answer, effects } = createFixture();
    focus.check();
    focus.check();
    assert.equal(effects.length, 1);
    answer([ANN]);
    answer([]);
    assert.deepEqual(effects, [{ is: 'watch', users: [], isAnew: false }]);
  });

  it('are all resent if the focus changed faster than it could be checked', () => {
    const { focus, answer, effects } = createFixture();
    focus.set({ conversations: [], users: [] });
    focus.set({ conversations: [], users: [encodeId('usr', ANN)] });
    answer([ANN]);
    answer([ANN]);
    assert.deepEqual(effects, [{ is: 'watch', users: [ANN], isAnew: true }]);
  });

  it('are all resent to a client that missed changes', () => {
    const { focus, answer, effects } = createFixture();
    answer([ANN]);
    effects.length = 0;
    focus.caughtUp();
    assert.equal(effects.length, 0);
    focus.markMissed();
    focus.caughtUp();
    answer([ANN]);
    assert.deepEqual(effects, [{ is: 'watch', users: [ANN], isAnew: true }]);
  });
});
