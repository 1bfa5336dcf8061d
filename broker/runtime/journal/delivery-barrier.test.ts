import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { ReplicaId } from '../../../core/ids.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import type { Courier } from './courier.ts';
import { DeliveryBarrier } from './delivery-barrier.ts';

type Options = ConstructorParameters<typeof DeliveryBarrier>[0];

const USER = new Uint8Array(16);

/** Replica 2 leads three shards. Shard 1 has lost its majority, so requests that name it fail or hang. */
function createFixture(
  failure: 'fails' | 'hangs',
  isAlone = false,
): {
  barrier: DeliveryBarrier;
  time: VirtualTime;
  requests: (readonly number[])[];
} {
  const time = new VirtualTime();
  const requests: (readonly number[])[] = [];
  const courier: Pick<Courier, 'hasPending'> = { hasPending: () => false };
  const shard = { log: { leader: 2, isAlone }, courier } as Options['shards'][number];
  const barrier = new DeliveryBarrier({
    replica: 1 as ReplicaId,
    shards: [shard, shard, shard],
    clock: time,
    timers: time,
    request: (_, { shards }, answered) => {
      requests.push(shards);
      if (failure === 'fails' || !shards.includes(1)) answered(!shards.includes(1));
    },
  });
  return { barrier, time, requests };
}

describe('the delivery barrier with a shard that has no majority', () => {
  for (const failure of ['fails', 'hangs'] as const)
    it(`confirms the leader's other shards if the shared request ${failure}`, async () => {
      const { barrier, time } = createFixture(failure);
      const unconfirmed = barrier.waitForAvailable(USER, []);
      const strict = assert.rejects(barrier.wait(USER), { reason: 'SHARD_UNAVAILABLE' });
      await time.advance(3100);
      assert.deepEqual(await unconfirmed, [1]);
      await strict;
    });

  it('does not wait for a shard that the caller skips', async () => {
    const { barrier, requests } = createFixture('hangs');
    assert.deepEqual(await barrier.waitForAvailable(USER, [1]), [1]);
    assert.deepEqual(requests, [[0, 2]]);
  });

  it('waits for a shard whose only replica is on another node', async () => {
    const { barrier, requests } = createFixture('hangs', true);
    await barrier.waitForAvailable(USER, [1]);
    assert.deepEqual(requests, [[0, 2]]);
  });
});
