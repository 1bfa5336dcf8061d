import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { ReplicaId } from '../../../core/ids.ts';
import { Audience } from './audience.ts';

const [SELF, PEER, OTHER] = [1, 2, 3] as [ReplicaId, ReplicaId, ReplicaId];

describe('the audience of a store', () => {
  it('includes a peer whose Link was reset, and declines it only after its next announcement', () => {
    const audience = new Audience(SELF);
    const tick = (): ReplicaId[] => audience.tick([PEER, OTHER], new Set());
    for (const peer of tick()) {
      audience.recordReceived(peer, true, 1);
      assert.equal(audience.recordSent(peer), true);
    }
    assert.deepEqual(tick(), []);
    audience.reset(PEER);
    assert.deepEqual(
      [audience.hasConfirmed(PEER, 1), audience.hasConfirmed(OTHER, 1)],
      [false, true],
    );
    assert.deepEqual(tick(), [PEER]);
    assert.equal(audience.recordSent(PEER), false);
    audience.recordReceived(PEER, true, 1);
    assert.equal(audience.recordSent(PEER), true);
    assert.deepEqual(tick(), []);
  });
});
