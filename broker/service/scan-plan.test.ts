import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { seededRandom } from '../../core/testing/seeded-random.ts';
import { deriveSeed } from '../../core/testing/test-seed.ts';
import { BUCKET_MS } from '../conversation/header.ts';
import { planScan } from './scan-plan.ts';

describe('the plan of a scan', () => {
  it('reads each row or bounds its time, even if the clock was set back', () => {
    const { unit } = seededRandom(deriveSeed(1));
    const roll = (sides: number): number => Math.floor(unit() * sides);
    const pickTime = (): number => (1 + roll(6)) * BUCKET_MS - roll(3);
    for (let turn = 0; turn < 2000; turn++) {
      const rows = Array.from({ length: 12 }, (_, i) => {
        const timeMs = pickTime();
        return {
          firstSequence: i + 1,
          firstTimeMs: timeMs,
          bucket: Math.floor(timeMs / BUCKET_MS),
        };
      });
      const buckets = rows.filter(({ bucket }, i) => bucket !== rows[i - 1]?.bucket);
      const [first, last] = [1 + roll(12), 1 + roll(12)];
      const bounds = { first, last, afterTimeMs: pickTime(), beforeTimeMs: pickTime() };
      const { from, through, restLast, restTimeMs } = planScan(buckets, bounds);
      assert.ok(from > through || (from >= first && through <= last && restLast < from));
      assert.ok(restTimeMs < bounds.afterTimeMs);
      for (const { firstSequence: at, firstTimeMs: timeMs } of rows.slice(first - 1, last)) {
        const isCovered = (at >= from && at <= through) || (at <= restLast && timeMs <= restTimeMs);
        assert.ok(isCovered || timeMs > bounds.beforeTimeMs);
      }
    }
  });
});
