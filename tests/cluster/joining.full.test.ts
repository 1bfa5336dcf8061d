// @no-rerun
// @covers cluster/join cluster/links cli/join cli/node admin/members
/**
 * Grows a cluster with `parley node add` and `parley start --join`, and shrinks it with `parley node remove`, while users are
 * sending messages.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { after, before, describe, it } from 'mocha';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { EmbeddedPostgres, formatPostgresUrl } from '../../platform/postgres/embedded-postgres.ts';
import { REAL_RANDOM } from '../../platform/system/real-time.ts';
import { openKeyFile } from '../../storage-engine/key-file.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { CLEAN_ENV } from '../harness/clean-env.ts';
import { ChatTraffic } from './chat-traffic.ts';
import { getFindings, waitUntilHealthy } from './doctor-findings.ts';

const PARLEY = fileURLToPath(new URL('../../tools/parley.ts', import.meta.url));
/** Startups, elections and state transfers take seconds, and much longer on a busy machine. */
const LEVEL_MS = 180_000;

interface CliResult {
  readonly status: number | null;
  readonly out: string;
  readonly output: string;
}

async function runParley(dataDir: string, ...args: string[]): Promise<CliResult> {
  const env = CLEAN_ENV;
  const child = spawn(process.execPath, [PARLEY, '--data-dir', dataDir, ...args], { env });
  let [out, output] = ['', ''];
  child.stdout.on('data', (bytes: Buffer) => (out += bytes.toString()));
  child.stderr.on('data', (bytes: Buffer) => (output += bytes.toString()));
  await once(child, 'close');
  return { status: child.exitCode, out, output };
}

describe('adding and removing a cluster node', function () {
  // The test starts four nodes and moves shards twice.
  this.timeout(1_200_000);
  const root = mkdtempSync(join(tmpdir(), 'parley-joining-'));
  const accounts = join(root, 'accounts');
  mkdirSync(accounts);
  const postgres = new EmbeddedPostgres({ dataDir: accounts });
  const nodes: ServerUnderTest[] = [];
  const added = new ServerUnderTest();
  let traffic: ChatTraffic | undefined;

  before(async () => {
    const url = formatPostgresUrl(await postgres.start());
    const keyFile = join(root, 'key');
    openKeyFile(keyFile, { isDataDirectoryNew: true, random: REAL_RANDOM });
    const addresses: string[] = [];
    for (const node of [1, 2, 3]) addresses.push(`${node}=127.0.0.1:${await findFreePort()}`);
    for (const node of [1, 2, 3]) {
      const env = {
        PARLEY_NODE_ID: String(node),
        PARLEY_KEY_FILE: keyFile,
        PARLEY_POSTGRES_URL: url,
        PARLEY_CLUSTER_NODES: addresses.join(','),
        PARLEY_GROUP_MEMBERS_MAX: '77',
      };
      nodes.push(new ServerUnderTest({ env }));
    }
    await Promise.all(nodes.map((node) => node.start({}, LEVEL_MS)));
  });
  after(async () => {
    await traffic?.stop();
    await Promise.all([...nodes, added].map((node) => node.remove()));
    await postgres.stop();
    rmSync(root, { recursive: true, force: true });
  });

  const runCli = (...args: string[]): Promise<CliResult> =>
    runParley(nodes[0]?.dataDir ?? '', ...args);

  it('goes from three nodes to four and back without anyone missing a message', async () => {
    const [one, two] = nodes;
    assert.ok(one !== undefined && two !== undefined);
    await waitUntilHealthy(runCli, 3);
    traffic = await ChatTraffic.create([one.url, two.url]);
    traffic.startSending(500);

    const place = `127.0.0.1:${await findFreePort()}`;
    const pids = nodes.map(({ pid }) => pid);
    const hasMap = (): boolean => existsSync(join(one.dataDir, 'cluster-map.json'));
    await waitFor(hasMap, 'the cluster map', { timeoutMs: LEVEL_MS });
    const { out, output, status } = await runCli('node', 'add', place, '--zone', 'rack-4');
    assert.equal(status, 0, output);
    assert.match(output, /It also gives access to PARLEY_POSTGRES_URL, including the password/);
    const code = out.trim().replace('parley start --join ', '');
    assert.match(await getFindings(runCli), /^node 4 was added but has never started/m);

    added.command = [process.execPath, PARLEY, 'start', '--join', code];
    await added.start({}, LEVEL_MS);
    assert.match(added.log, /This machine is now node 4/);
    const keyFile = `${added.dataDir}.key`;
    assert.equal(readFileSync(keyFile, 'utf8'), readFileSync(join(root, 'key'), 'utf8'));
    for (const file of [keyFile, `${added.dataDir}.env`])
      assert.equal(statSync(file).mode & 0o777, 0o600);
    assert.match((await runParley(added.dataDir, 'join', code)).output, /\.key already exists/);
    const elsewhere = join(root, 'elsewhere');
    assert.match(
      (await runParley(elsewhere, 'join', code)).output,
      /the code has already been used/,
    );

    const holdsShards = async (): Promise<boolean> =>
      /^4 +broker, gateway +\d+ +[1-9].* rack-4 +serving/m.test((await runCli('node', 'list')).out);
    await waitFor(holdsShards, 'node 4 to receive replicas', { timeoutMs: LEVEL_MS });
    await waitUntilHealthy(runCli, 4);

    const removed = await runCli('node', 'remove', '4');
    assert.match(removed.output, /Node 4 was removed. You can switch off its machine/);
    const hasStopped = (): boolean => added.log.includes('shutdown complete');
    await waitFor(hasStopped, 'node 4 to stop by itself', { timeoutMs: LEVEL_MS });
    assert.equal(await added.stop(), 0);
    await once(added.spawn(), 'close');
    assert.match(added.log, /could not start: this node was removed from the cluster/);
    await waitUntilHealthy(runCli, 3);
    for (const pid of pids) assert.ok(process.kill(pid, 0));

    await traffic.finish();
    const [ana, bob] = traffic.sides;
    assert.deepEqual([...ana.wrong, ...bob.wrong], []);
    const accepted = new Map([...ana.accepted, ...bob.accepted]);
    assert.equal(accepted.size, ana.sent.length + bob.sent.length);
    for (const { seen } of traffic.sides)
      for (const [sequence, text] of accepted) assert.equal(seen.get(sequence), text);
  });
});
