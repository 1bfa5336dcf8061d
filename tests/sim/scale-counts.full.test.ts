// @covers broker/runtime/peers broker/runtime/links api/runtime/presence api/store-client
/** The work per node must not grow with the cluster. SCALE_NODES lists the sizes, and the nightly run adds 128. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, it } from 'mocha';
import { formatScaleResult, type ScaleResult } from './scale-world.ts';

const SIZES = (process.env['SCALE_NODES'] ?? '32').split(',').map(Number);
const RUN_MS_MAX = 1_800_000;

/** A large cluster needs a larger heap than the test process has. */
async function simulate(nodes: number): Promise<ScaleResult> {
  const main = join(import.meta.dirname, 'main.ts');
  const { stdout } = await promisify(execFile)(
    process.execPath,
    ['--max-old-space-size=8000', main, '--scale', String(nodes), '--json'],
    { timeout: RUN_MS_MAX },
  );
  return JSON.parse(stdout) as ScaleResult;
}

describe('the counts of a large cluster', () => {
  for (const nodes of SIZES)
    it(`stay within their limits on ${nodes} nodes`, async function () {
      this.timeout(RUN_MS_MAX);
      const result = await simulate(nodes);
      const { idle, connect, offlineNotices, mapChange = assert.fail(), drain } = result;
      process.stdout.write(`${formatScaleResult(result).replaceAll(/^/gm, 'NOTE ')}\n`);
      assert.ok(idle.records <= 125, 'idle records');
      // In a larger cluster, fewer of a user's 20 conversations share a leader.
      assert.ok(connect.records <= (nodes <= 32 ? 170 : 230), 'records per first connect');
      assert.equal(connect.byKind['delivered'], undefined);
      assert.ok((mapChange.byKind['clusterMap'] ?? Infinity) <= 3 * nodes, 'copies of the map');
      assert.ok(offlineNotices > 0);
      assert.equal(drain?.resyncs, 0);
    });
});
