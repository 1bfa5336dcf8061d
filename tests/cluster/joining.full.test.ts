// @no-rerun
/**
 * Grows a cluster with `parley node add` and `parley join`, and shrinks it with `parley node remove`, while users are
 * sending messages.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { after, before, describe, it } from 'mocha';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { EmbeddedPostgres, formatPostgresUrl } from '../../server/postgres/embedded-postgres.ts';
import { REAL_RANDOM } from '../../services/system/real-time.ts';
import { openKeyFile } from '../../storage-engine/key-file.ts';
import { ServerUnderTest } from '../system/server-under-test.ts';
import { CLEAN_ENV } from '../clean-env.ts';
import { ChatTraffic } from './chat-traffic.ts';
import { waitForLeadership } from './cluster-faults.ts';
import { getFindings, waitUntilHealthy } from './doctor-findings.ts';

const PARLEY = fileURLToPath(new URL('../../tools/parley.ts', import.meta.url));
const QUIET = '--disable-warning=ExperimentalWarning';
/** Startups, elections and state transfers take seconds, and much longer on a busy machine. */
const LEVEL_MS = 180_000;

interface CliResult {
  readonly status: number | null;
  readonly out: string;
  readonly output: string;
}

async function runParley(dataDir: string, ...args: string[]): Promise<CliResult> {
  const env = CLEAN_ENV;
  const child = spawn(process.execPath, [QUIET, PARLEY, '--data-dir', dataDir, ...args], { env });
  let [out, output] = ['', ''];
  child.stdout.on('data', (bytes: Buffer) => (out += bytes.toString()));
  child.stderr.on('data', (bytes: Buffer) => (output += bytes.toString()));
  await once(child, 'close');
  return { status: child.exitCode, out, output };
}

describe('adding and removing a cluster node', function () {
  // The test starts nodes seven times in a row and moves shards twice.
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

  /** Performs the rolling restart that is required after `node add` and `node remove`. */
  async function restartInTurn(
    setting: string,
    whileDown?: (down: ServerUnderTest) => Promise<void>,
  ): Promise<void> {
    const [name = '', value = ''] = setting.split(/=(.*)/);
    for (const node of nodes) {
      assert.equal(await node.stop(), 0);
      await whileDown?.(node);
      await node.start({ [name]: value }, LEVEL_MS);
      const isReady = async (): Promise<boolean> => (await fetch(`${node.url}/readyz`)).ok;
      await waitFor(isReady, 'a restarted node to serve', { timeoutMs: LEVEL_MS });
    }
  }

  it('goes from three nodes to four and back without anyone missing a message', async () => {
    const [one, two] = nodes;
    assert.ok(one !== undefined && two !== undefined);
    await waitUntilHealthy(runCli, 3);
    traffic = await ChatTraffic.create([one.url, two.url]);
    traffic.startSending(500);

    const place = `127.0.0.1:${await findFreePort()}`;
    const { out, output, status } = await runCli('node', 'add', place);
    assert.equal(status, 0, output);
    assert.match(output, /It also gives access to PARLEY_POSTGRES_URL, including the password/);
    const [command = '', longer = ''] = out.split('\n');
    const code = command.replace('parley join ', '');
    assert.ok(longer.endsWith(`,4=${place}`), longer);

    const joined = await runParley(added.dataDir, 'join', code);
    assert.equal(joined.status, 0, joined.output);
    assert.match(joined.output, /This machine is now node 4/);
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

    const finishJoining = async (): Promise<void> => {
      const isNoticed = async (): Promise<boolean> =>
        /^node 1 is connected to node 4, which is missing/m.test(await getFindings(runCli));
      await waitFor(isNoticed, 'doctor to report the half-joined node', { timeoutMs: LEVEL_MS });
      await restartInTurn(longer);
    };
    await Promise.all([added.start({}, LEVEL_MS), finishJoining()]);
    await waitUntilHealthy(runCli, 4);
    const { state, shardsHeld } = (
      JSON.parse((await runCli('node', 'list', '--json')).out) as {
        readonly shardsHeld: number;
        readonly state: { readonly clusterNodes: readonly string[] };
      }[]
    ).at(-1) ?? { shardsHeld: 0 };
    assert.equal(state?.clusterNodes.length, 4);
    assert.ok(shardsHeld > 0);

    assert.match((await runCli('node', 'remove', '4')).output, /run parley node drain 4 first/);
    assert.equal((await runCli('node', 'drain', '4')).status, 0);
    let shorter = '';
    const mayGo = async (): Promise<boolean> => {
      const answer = await runCli('node', 'remove', '4');
      shorter = answer.out.trim();
      return answer.status === 0;
    };
    await waitFor(mayGo, 'the cluster to do without node 4', { timeoutMs: LEVEL_MS });
    assert.equal(`${shorter},4=${place}`, longer);
    // Node 4 is still a voter. Without it, most shards would lose their majority during the last restart.
    await restartInTurn(shorter, (down) =>
      waitForLeadership([...nodes, added].filter((node) => node !== down)),
    );
    await waitUntilHealthy(runCli, 3, /if you removed node 4, stop it/);
    assert.match(await getFindings(runCli), /if you removed node 4, stop it/);
    assert.equal(await added.stop(), 0);
    await waitUntilHealthy(runCli, 3);

    await traffic.finish();
    const [ana, bob] = traffic.sides;
    assert.deepEqual([...ana.wrong, ...bob.wrong], []);
    const accepted = new Map([...ana.accepted, ...bob.accepted]);
    assert.equal(accepted.size, ana.sent.length + bob.sent.length);
    for (const { seen } of traffic.sides)
      for (const [sequence, text] of accepted) assert.equal(seen.get(sequence), text);
  });
});
