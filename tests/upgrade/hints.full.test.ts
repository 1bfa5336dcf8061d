// @requires git-history
// @covers api/store-client/user-gateways broker/runtime/links services/push/live-users cluster/links
/** Drafts, call signals and push on three nodes, before and after the last node is upgraded from 0.3.0. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import { fetchMetric } from '../harness/metrics-page.ts';
import { LOAD_SETTINGS } from '../harness/settings.ts';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { EmbeddedPostgres, formatPostgresUrl } from '../../platform/postgres/embedded-postgres.ts';
import { FakeWebPush } from '../../services/push/testing/fake-web-push.ts';
import { REAL_RANDOM } from '../../platform/system/real-time.ts';
import { openKeyFile } from '../../storage-engine/key-file.ts';
import { getRelease } from '../../tools/releases.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { HintProbe } from './hint-probe.ts';
import { startVersion, WAIT_MS } from './upgrade-steps.ts';
import { CURRENT_VERSION, extractRelease } from './versions.ts';

const SHARDS = 4;
/** The address poll and the health checks behind /metrics make these calls, whatever the load. */
const PERIODIC_CALLS = /"(GetNode|CheckHealth|GetNodeHealth|ListTroubles)"/;
const ATTEMPTS_MAX = 3;
const WORKER = { PARLEY_ROLES: 'broker,gateway,worker' };
const NO_WORKER = { PARLEY_ROLES: 'broker,gateway' };

describe('hints and push lookups during an upgrade from 0.3.0', () => {
  const push = new FakeWebPush();
  const nodes: ServerUnderTest[] = [];
  const getNode = (id: number): ServerUnderTest => nodes[id - 1] ?? assert.fail();
  let root = '';
  let postgres: EmbeddedPostgres | undefined;
  let probe: HintProbe;

  before(async () => {
    const released = await extractRelease(getRelease('0.3.0').commit);
    root = mkdtempSync(join(tmpdir(), 'parley-upgrade-'));
    postgres = new EmbeddedPostgres({ dataDir: root });
    await push.start();
    const addresses: string[] = [];
    for (const node of [1, 2, 3]) addresses.push(`${node}=127.0.0.1:${await findFreePort()}`);
    const env = {
      ...LOAD_SETTINGS,
      PARLEY_SHARDS: String(SHARDS),
      PARLEY_RATE_LIMITS: 'off',
      PARLEY_PUSH_PRIVATE: 'on',
      PARLEY_POSTGRES_URL: formatPostgresUrl(await postgres.start()),
      PARLEY_KEY_FILE: join(root, 'key'),
      PARLEY_CLUSTER_NODES: addresses.join(','),
    };
    openKeyFile(env.PARLEY_KEY_FILE, { isDataDirectoryNew: true, random: REAL_RANDOM });
    for (const node of [1, 2, 3]) {
      const own = { PARLEY_NODE_ID: String(node), PARLEY_HTTP_PORT: String(await findFreePort()) };
      nodes.push(new ServerUnderTest({ env: { ...env, ...own } }));
    }
    await Promise.all(
      nodes.map((node, i) => startVersion(node, released, i === 1 ? WORKER : NO_WORKER)),
    );
    await upgrade(1, NO_WORKER);
    probe = new HintProbe(
      nodes.map(({ url }) => url),
      push,
    );
    await probe.prepare(SHARDS);
  });

  after(async () => {
    await Promise.all(nodes.map((node) => node.remove()));
    await Promise.all([postgres?.stop(), push.stop()]);
    rmSync(root, { recursive: true, force: true });
  });

  async function upgrade(id: number, roles: Record<string, string>): Promise<void> {
    assert.equal(await getNode(id).stop(), 0);
    await startVersion(getNode(id), CURRENT_VERSION, roles);
    const isSpread = async (): Promise<boolean> => {
      const led = await Promise.all(
        nodes.map(({ url }) => fetchMetric(url, 'parley_store_shards_led')),
      );
      return led.join() === '2,1,1';
    };
    await waitFor(isSpread, 'every node to lead its shards', {
      timeoutMs: WAIT_MS,
      intervalMs: 500,
    });
  }

  async function readSamples(name: string): Promise<string[]> {
    const pages = await Promise.all(
      nodes.map(async ({ url }) => (await fetch(`${url}/metrics`)).text()),
    );
    return pages.flatMap((page) => page.split('\n')).filter((line) => line.startsWith(name));
  }

  async function readCalls(): Promise<string[]> {
    const samples = await readSamples('parley_node_calls_total');
    return samples.filter((line) => !PERIODIC_CALLS.test(line));
  }

  it('reach a new gateway while the push worker is old', async () => {
    await probe.check(getNode(1).url);
    assert.ok((await fetchMetric(getNode(2).url, 'parley_push_answers_total')) > 0);
  });

  it('reach new and old gateways while the push worker is new', async () => {
    await upgrade(2, WORKER);
    for (const id of [1, 3]) await probe.check(getNode(id).url);
    assert.ok((await fetchMetric(getNode(2).url, 'parley_push_answers_total')) > 0);
    for (const method of [/"hint"/, /"FindDevices"/])
      assert.match(String(await readCalls()), method);
    for (const { log } of nodes) assert.doesNotMatch(log, /record of an? (unknown )?kind/);
  });

  it('cause no gRPC call and no piped slab once all nodes are new', async () => {
    await upgrade(3, NO_WORKER);
    // A new leader causes broadcasts for a moment.
    for (let attempt = 1; ; attempt++) {
      const earlier = await readCalls();
      await probe.check(getNode(3).url);
      const later = await readCalls();
      if (attempt === ATTEMPTS_MAX) assert.deepEqual(later, earlier);
      if (String(later) === String(earlier)) break;
    }
    const piped = await readSamples('parley_node_slabs_piped_total');
    assert.deepEqual(
      piped.map((line) => line.split(' ').at(-1)),
      ['0', '0', '0'],
    );
  });
});
