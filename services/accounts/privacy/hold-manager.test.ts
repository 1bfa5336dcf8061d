import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { encodeId, newRawId } from '../../../core/ids.ts';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import { MINUTE } from '../../../core/units.ts';
import { HoldManager } from './hold-manager.ts';

describe('a legal hold that was added on a stopped server', () => {
  it('delays deletions until every shard has it', async () => {
    const [time, held] = [new VirtualTime(), newRawId(1)];
    let behind = [0];
    const manager = new HoldManager({
      prepare: async () => undefined,
      store: {
        getHeldIds: async () => ({ held, behind }),
        syncShards: async () => undefined,
        listHolds: async () => [],
        holdFiles: async () => undefined,
      },
      shards: 1,
      whenUsed: () => time.every(MINUTE, () => undefined),
      clock: time,
      timers: time,
      log: NOOP_LOGGER,
    } as never);
    let isSynced = false;
    void Promise.race([manager.waitForShards(), manager.waitForFirstSync()]).then(
      () => (isSynced = true),
    );
    manager.start();
    await time.advance(MINUTE);
    assert.equal(isSynced, false);
    behind = [];
    await time.advance(MINUTE);
    assert.equal(isSynced, true);
    await manager.stop();
  });

  it('delays only the deletion of files while the shard of a held user is unavailable', async () => {
    const [time, held] = [new VirtualTime(), newRawId(1)];
    let isAvailable = false;
    const manager = new HoldManager({
      prepare: async () => undefined,
      store: {
        getHeldIds: async () => ({ held, behind: [] }),
        listHolds: async () => [{ heldId: encodeId('usr', held) }],
        holdFiles: async () => undefined,
      },
      chats: { list: async () => (isAvailable ? [] : Promise.reject(new Error('no leader'))) },
      shards: 1,
      whenUsed: () => time.every(MINUTE, () => undefined),
      clock: time,
      timers: time,
      log: NOOP_LOGGER,
    } as never);
    const released: string[] = [];
    void manager.waitForShards().then(() => released.push('messages'));
    void manager.waitForFirstSync().then(() => released.push('files'));
    manager.start();
    await time.advance(MINUTE);
    assert.deepEqual(released, ['messages']);
    isAvailable = true;
    await time.advance(10 * MINUTE);
    assert.deepEqual(released, ['messages', 'files']);
    await manager.stop();
  });
});

describe('an unchanged legal hold', () => {
  it('is applied to files every hour, so that it protects later uploads', async () => {
    const [time, held] = [new VirtualTime(), newRawId(1)];
    const heldId = encodeId('usr', held);
    const applied: string[] = [];
    const manager = new HoldManager({
      prepare: async () => undefined,
      store: {
        getHeldIds: async () => ({ held, behind: [] }),
        listHolds: async () => [{ heldId }],
        holdFiles: async (users: string[]) => applied.push(...users),
      },
      chats: { list: async () => [] },
      shards: 1,
      clock: time,
      timers: time,
      log: NOOP_LOGGER,
    } as never);
    const syncAfter = async (ms: number): Promise<string[]> => {
      time.skip(ms);
      await manager.sync();
      return applied.splice(0);
    };
    assert.deepEqual(await syncAfter(0), [heldId]);
    assert.deepEqual(await syncAfter(60 * MINUTE - 1), []);
    assert.deepEqual(await syncAfter(1), [heldId]);
  });
});
