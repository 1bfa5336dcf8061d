/**
 * Measures PostgreSQL's CPU time for one journal worker among many, on Linux: `node tests/cluster/lease-bench.ts`. The other
 * workers are only rows, so the result excludes lock contention and most dead rows.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { SHARDS_MAX } from '../../core/shard-count.ts';
import { Database } from '../../platform/database/database.ts';
import { SCHEMA, SharedPositions } from '../../platform/journal/shared-positions.ts';
import { IdentityFixture } from '../system/accounts/identity-fixture.ts';

const ROUNDS = 100;
const fixture = new IdentityFixture();

async function measure(workers: number): Promise<void> {
  const target = await fixture.createDatabase();
  const database = new Database({ target, poolMax: 1 });
  const options = { database, consumer: 'bench', worker: '0', isHelper: false, shards: SHARDS_MAX };
  const positions = new SharedPositions(options);
  await positions.prepare();
  await fixture.query(
    target,
    `insert into ${SCHEMA}.workers select 'bench', n, false, 'infinity' from generate_series(1, ${workers - 1}) n;
     update ${SCHEMA}.positions set holder = shard % ${workers}, held_until = 'infinity', epoch = 1, position = 1;
     analyze ${SCHEMA}.workers, ${SCHEMA}.positions`,
  );
  const held = (await positions.acquire()).filter((one) => typeof one !== 'number');
  const [row] = await database.query({ name: 'pid', text: 'select pg_backend_pid() as pid' }, []);
  const readCpuNs = (): number =>
    Number.parseInt(readFileSync(`/proc/${Number(row?.['pid'])}/schedstat`, 'utf8'));
  const measureUs = async (run: () => Promise<void>): Promise<number> => {
    // A new connection loads its catalogs, and plans a statement again for each of its first five runs.
    for (let i = 0; i < 10; i++) await run();
    const startNs = readCpuNs();
    for (let i = 0; i < ROUNDS; i++) await run();
    return Math.round((readCpuNs() - startNs) / 1000 / ROUNDS);
  };
  const saveUs = await measureUs(() => positions.save(held));
  const renewUs = await measureUs(async () => assert.ok(await positions.renewIfSettled()));
  process.stdout.write(`${JSON.stringify({ workers, saveUs, renewUs })}\n`);
  await database.stop();
}

await fixture.start();
try {
  for (const workers of [1024, 2048]) await measure(workers);
} finally {
  await fixture.stop();
}
