import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { mock } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { waitFor } from '../../../../core/testing/wait-for.ts';
import { DAY, MINUTE } from '../../../../core/units.ts';
import { DirectoryStorage } from './directory-storage.ts';
import { DestinationLease } from './destination-lease.ts';

describe('leases on a backup destination', () => {
  let directory = '';
  let nowMs = 0;
  let reads = 0;
  let events: string[] = [];
  const record = (event: string) => async (): Promise<number> => events.push(event);
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'parley-leases-'));
    [nowMs, reads, events] = [2 * DAY, 0, []];
  });
  afterEach(() => rmSync(directory, { recursive: true }));

  class CountingStorage extends DirectoryStorage {
    override read(name: string): Promise<Uint8Array | undefined> {
      reads++;
      return super.read(name);
    }
  }
  const open = (nodeId: number, epoch = 1, getSkewMs = () => 0): DestinationLease =>
    new DestinationLease(
      new CountingStorage(directory),
      { nodeId, epoch },
      { nowMs: () => nowMs + getSkewMs(), monotonicMs: () => nowMs },
    );

  it('allow a second backup, but no pruning, during a backup', async () => {
    await open(1).backUp(async () => {
      await open(2).backUp(record('backup'));
      await open(2).prune(record('early'));
      await open(1, 2).prune(record('by a restored copy'));
    });
    await open(2).prune(record('prune'));
    assert.deepEqual(events, ['backup', 'prune']);
  });

  it('make a backup wait until pruning has finished', async () => {
    let backup: Promise<unknown> = Promise.resolve();
    await open(1).prune(async () => {
      backup = open(2).backUp(record('backup'));
      await waitFor(() => reads > 2 || events.length > 0, 'a second check');
      events.push('prune');
    });
    await backup;
    assert.deepEqual(events, ['prune', 'backup']);
  });

  it('hold against nodes whose clocks differ by a day', async () => {
    for (const skewMs of [DAY, -DAY])
      await open(1, 1, () => skewMs).backUp(() => open(2).prune(record('early')));
    let backup: Promise<unknown> = Promise.resolve();
    await open(1, 1, () => -DAY).prune(async () => {
      reads = 0;
      backup = open(2).backUp(record('backup'));
      await waitFor(() => reads > 2 || events.length > 0, 'a second check');
      events.push('prune');
    });
    await backup;
    assert.deepEqual(events, ['prune', 'backup']);
  });

  it('are not extended by setting the clock back', async () => {
    let skewMs = 0;
    const lease = open(1, 1, () => skewMs);
    await lease.backUp(async () => {
      [nowMs, skewMs] = [nowMs + DAY, -DAY];
      assert.equal(lease.isValid, false);
    });
  });

  it('are not revived by a renewal after they have expired', async () => {
    const storage = new DirectoryStorage(directory);
    const lease = new DestinationLease(
      storage,
      { nodeId: 1, epoch: 1 },
      { nowMs: () => nowMs, monotonicMs: () => nowMs },
    );
    const isValidAfterRenewal = async (pauseMs: number): Promise<boolean> => {
      nowMs += pauseMs;
      mock.timers.tick(MINUTE);
      await nextTurn();
      return lease.isValid;
    };
    mock.timers.enable({ apis: ['setInterval'] });
    await lease
      .backUp(async () => {
        storage.write = async () => undefined;
        for (let i = 0; i < 3; i++) assert.equal(await isValidAfterRenewal(20 * MINUTE), true);
        assert.equal(await isValidAfterRenewal(DAY), false);
      })
      .finally(() => mock.timers.reset());
  });

  it('expire if their holder is frozen, which then cannot write its manifest', async () => {
    const frozen = open(1);
    await frozen.backUp(async () => {
      frozen.assertValid();
      await open(2).prune(record('early'));
      nowMs += DAY;
      await open(2).prune(record('prune'));
      assert.throws(() => frozen.assertValid(), /could not renew its lease/);
    });
    assert.deepEqual(events, ['prune']);
  });
});
