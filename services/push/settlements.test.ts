import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../core/observe.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import type { Settlement } from './push-tables.ts';
import { Settlements } from './settlements.ts';

describe('push delivery results', () => {
  it('clear a failure although new results keep arriving', async () => {
    const [time, result] = [new VirtualTime(), {} as Settlement];
    const resumedAfter: number[] = [];
    let writes = 0;
    const settle = async (): Promise<void> => {
      if (++writes === 1) throw new Error('the database is unavailable');
      if (writes < 10) settlements.add(result);
    };
    const log = { ...NOOP_LOGGER, info: () => void resumedAfter.push(writes) };
    const settlements = new Settlements({ settle }, time, log, async () => undefined);
    settlements.add(result);
    await time.advance(2_000);
    await settlements.stop();
    assert.deepEqual(resumedAfter, [2]);
  });
});
