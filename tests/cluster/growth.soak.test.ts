/** Grows a released installation from 1 node and 16 shards to 5 nodes and 64 shards under load, and prints the result. */
import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { after, describe, it } from 'mocha';
import { decodeClusterMap } from '../../broker/runtime/map-codec.ts';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { EmbeddedPostgres, formatPostgresUrl } from '../../platform/postgres/embedded-postgres.ts';
import { REAL_RANDOM } from '../../platform/system/real-time.ts';
import { openKeyFile } from '../../storage-engine/key-file.ts';
import { BackupRunner } from '../system/backup/backup-runner.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { SplitTraffic } from '../system/operations/split-traffic.ts';
import { CURRENT_VERSION, extractRelease } from '../upgrade/versions.ts';

const PARLEY = fileURLToPath(new URL('../../tools/parley.ts', import.meta.url));
/** The last release without a cluster map. */
const RELEASE = 'aff3c3ec';
const WAIT = { timeoutMs: 600_000, intervalMs: 500 };
/** All five nodes share one machine. */
const TIMING = { PARLEY_ELECTION_TIMEOUT_MS: '2000' };

describe('growing a released installation', function () {
  this.timeout(1_800_000);
  const root = mkdtempSync(join(tmpdir(), 'parley-growth-'));
  const postgres = new EmbeddedPostgres({ dataDir: root });
  const nodes: ServerUnderTest[] = [];
  let traffic: SplitTraffic | undefined;

  after(async () => {
    await traffic?.stop();
    await Promise.all(nodes.map((node) => node.remove()));
    await postgres.stop();
    rmSync(root, { recursive: true, force: true });
  });

  it('reaches 5 nodes and 64 shards without a failed send, and old tokens work', async () => {
    const env = {
      PARLEY_NODE_ID: '1',
      PARLEY_RATE_LIMITS: 'off',
      PARLEY_ACCESS_TOKEN_TTL_MS: '3600000',
      PARLEY_KEY_FILE: join(root, 'key'),
      PARLEY_POSTGRES_URL: formatPostgresUrl(await postgres.start()),
    };
    openKeyFile(env.PARLEY_KEY_FILE, { isDataDirectoryNew: true, random: REAL_RANDOM });
    const first = new ServerUnderTest({ env });
    nodes.push(first);
    first.command = await extractRelease(RELEASE);
    await first.start({}, WAIT.timeoutMs);
    traffic = new SplitTraffic(first.url, 4);
    await traffic.prepare(12);
    await first.stop();

    first.command = CURRENT_VERSION;
    await first.start(
      { ...TIMING, PARLEY_CLUSTER_NODES: `1=127.0.0.1:${await findFreePort()}` },
      WAIT.timeoutMs,
    );
    const mapFile = join(first.dataDir, 'cluster-map.json');
    await waitFor(() => existsSync(mapFile), 'the cluster map', WAIT);
    const parley = new BackupRunner(first);
    const run = async (...args: string[]): Promise<string> => {
      const { code, out, output } = await parley.run(args);
      assert.equal(code, 0, output);
      process.stdout.write(
        `      parley ${args.join(' ')}: done after ${traffic?.sent.length} sends\n`,
      );
      return out;
    };
    traffic.start();
    while (nodes.length < 5) {
      const printed = await run('node', 'add', `127.0.0.1:${await findFreePort()}`);
      const node = new ServerUnderTest({
        program: [PARLEY, ...printed.trim().split(' ').slice(1)],
      });
      nodes.push(node);
      await node.start(TIMING, WAIT.timeoutMs);
    }
    await run('shard', 'split', '--to', '64', '--yes');
    await waitFor(
      () => !decodeClusterMap(readFileSync(mapFile)).isRebalancing,
      'the replicas to move',
      WAIT,
    );
    await traffic.waitForRound();
    await traffic.stop();

    const { placement } = decodeClusterMap(readFileSync(mapFile));
    const replicas = nodes.map((_, i) => placement.flat().filter((node) => node === i + 1).length);
    const { sent, failures, slowestMs } = traffic;
    process.stdout.write(
      `      data of ${RELEASE}: ${placement.length} shards, replicas per node ${replicas.join(' ')}, ${sent.length} sends, ${failures.length} failed, slowest ${Math.round(slowestMs)} ms\n`,
    );
    assert.deepEqual(failures, []);
    assert.equal(placement.length, 64);
    assert.ok(replicas.every((count) => count > 0));
    await traffic.checkSyncToken();
    await traffic.checkMessages();
  });
});
