// @no-rerun
// @covers server/node server/threads cluster/links
/** Separate roles: three brokers and two gateways, each in its own process. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { after, afterEach, before, describe, it } from 'mocha';
import { decodeId } from '../../core/ids.ts';
import { ShardMap } from '../../broker/placement/shard-map.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { BackupRunner } from '../system/backup/backup-runner.ts';
import type { ServerUnderTest } from '../harness/server-under-test.ts';
import { CLEAN_ENV } from '../harness/clean-env.ts';
import { SeparateNodes } from './separate-nodes.ts';
import { WAIT_MS } from './three-brokers.ts';
import { ChatTraffic } from './chat-traffic.ts';
import { waitUntilHealthy } from './doctor-findings.ts';
import { CUT_OFF } from '../../cluster/links/cut-off.ts';

const PARLEY = fileURLToPath(new URL('../../tools/parley.ts', import.meta.url));

interface Shard {
  readonly shard: number;
  readonly leader: number;
  readonly followers: readonly { readonly node: number }[];
}

interface Gateway {
  readonly url: string;
  readonly region: string;
  readonly draining: boolean;
}

describe('nodes with one role each', () => {
  const nodes = new SeparateNodes();
  let traffic: ChatTraffic | undefined;
  before(() => nodes.start());
  afterEach(() => traffic?.stop());
  after(() => nodes.remove());

  /** Runs an operator command on this node. */
  async function parley(
    { settings }: ServerUnderTest,
    ...args: string[]
  ): Promise<{ status: number | null; out: string; output: string }> {
    const env = { ...CLEAN_ENV, ...settings };
    const child = spawn(process.execPath, [PARLEY, ...args], { env });
    let [out, output] = ['', ''];
    child.stdout.on('data', (bytes: Buffer) => (out += bytes.toString()));
    child.stderr.on('data', (bytes: Buffer) => (output += bytes.toString()));
    await once(child, 'close');
    return { status: child.exitCode, out, output };
  }

  async function named(node: ServerUnderTest, query = ''): Promise<readonly Gateway[]> {
    const answer = await fetch(`${node.url}/v1/gateways${query}`);
    return (await answer.json()) as readonly Gateway[];
  }

  function parts(): readonly [ServerUnderTest, ServerUnderTest, ServerUnderTest] {
    const [broker] = nodes.brokers;
    const [east, west] = nodes.gateways;
    assert.ok(broker !== undefined && east !== undefined && west !== undefined);
    return [broker, east, west];
  }

  it('only brokers store conversations, and every node knows the roles of the others', async () => {
    const [broker, east] = parts();
    await waitUntilHealthy((...args) => parley(east, ...args), 5);
    const shards = JSON.parse((await parley(east, 'shard', 'list', '--json')).out) as Shard[];
    const holders = shards.flatMap(({ leader, followers }) => [
      leader,
      ...followers.map(({ node }) => node),
    ]);
    assert.deepEqual(
      [...new Set(holders)].toSorted((a, b) => a - b),
      [1, 2, 3],
    );
    assert.ok(!existsSync(join(east.dataDir, 'store-0')));
    const list = (await parley(broker, 'node', 'list')).out;
    assert.match(list, /\n1 +broker .*\n2 +broker .*\n3 +broker .*\n4 +gateway .*\n5 +gateway /);
    const refused = await parley(broker, 'shard', 'transfer', '3', '4');
    assert.match(refused.output, /node 4 stores no conversations/);
    assert.equal((await parley(east, 'shard', 'transfer', '3', '2')).status, 0);
    assert.match((await parley(broker, 'user', 'list')).output, /use a gateway node/);
  });

  it('a broker serves only health checks, and only gateways are advertised to clients', async () => {
    const [broker, east, west] = parts();
    const status = async (path: string): Promise<number> =>
      (await fetch(new URL(path, broker.url))).status;
    assert.deepEqual(await Promise.all(['/livez', '/readyz', '/'].map(status)), [200, 200, 404]);
    assert.equal(await status('/v1/meta'), 404);
    const metrics = await (await fetch(new URL('/metrics', broker.url))).text();
    assert.match(metrics, /^parley_store_shards_led /m);
    await waitFor(async () => (await named(east)).length === 2, 'both gateways to be named');
    const urls = (await named(east)).map(({ url }) => url);
    assert.deepEqual(urls, [east.url, west.url]);
    assert.equal((await named(east, '?region=west'))[0]?.url, west.url);
    assert.equal((await parley(broker, 'node', 'drain', '5')).status, 0);
    const drains = async (): Promise<boolean> => (await named(east)).at(-1)?.draining === true;
    // The drain waits only a second for the other nodes, which a busy machine can exceed.
    await waitFor(drains, 'the other gateway to list the drain');
    assert.match(
      (await parley(broker, 'node', 'drain', '4')).output,
      /no other node currently serves clients/,
    );
    assert.equal((await parley(broker, 'node', 'undrain', '5')).status, 0);
  });

  async function signedIn(url: string, how: 'signup' | 'login', username: string): Promise<string> {
    const headers = { 'content-type': 'application/json' };
    const body = JSON.stringify({ username, password: 'correct horse battery' });
    const answer = await fetch(`${url}/v1/auth/${how}`, { method: 'POST', headers, body });
    const { tokens } = (await answer.json()) as { tokens: { accessToken: string } };
    return `Bearer ${tokens.accessToken}`;
  }

  it('a session that ended on one gateway is rejected by the other', async () => {
    const [, east, west] = parts();
    const authorization = await signedIn(east.url, 'signup', 'eve');
    const list = async (): Promise<number> =>
      (await fetch(`${west.url}/v1/conversations`, { headers: { authorization } })).status;
    assert.equal(await list(), 200);
    const current = `${east.url}/v1/auth/sessions/current`;
    assert.ok((await fetch(current, { method: 'DELETE', headers: { authorization } })).ok);
    await waitFor(async () => (await list()) === 401, 'the token to be rejected');
  });

  it('a role and a setting changed on one gateway apply on all nodes within seconds', async () => {
    const [broker, east, west] = parts();
    const authorization = await signedIn(east.url, 'signup', 'root');
    assert.equal((await parley(east, 'user', 'role', 'root', 'admin')).status, 0);
    const headers = { authorization, 'content-type': 'application/json' };
    const callAdmin = async (method: string, body: object): Promise<string> => {
      const url = `${west.url}/parley.admin.v1.AdminService/${method}`;
      return (await fetch(url, { method: 'POST', headers, body: JSON.stringify(body) })).text();
    };
    assert.match(await callAdmin('SetSettings', { set: ['signup=closed'] }), /"value":"closed"/);
    const isAt = async ({ url }: ServerUnderTest, mode: string): Promise<boolean> =>
      (await (await fetch(`${url}/v1/meta`)).text()).includes(`"${mode}"`);
    await waitFor(() => isAt(east, 'closed'), 'the other gateway to know it');
    const list = async (): Promise<string> => (await parley(broker, 'settings', 'list')).out;
    await waitFor(async () => /SIGNUP +set .* closed\n/.test(await list()), 'a broker to know it');
    assert.match(
      (await parley(broker, 'settings', 'unset', 'signup')).output,
      /has no access to accounts/,
    );
    assert.equal((await parley(east, 'settings', 'unset', 'signup')).status, 0);
    assert.match(
      await callAdmin('ListAudit', { by: 'root', act: 'admin.set-settings' }),
      /signup=closed/,
    );
    await waitFor(() => isAt(west, 'open'), 'people may sign up again');
  });

  /** Returns the broker that is the leader for this user's only conversation. */
  async function leaderFor(username: string): Promise<ServerUnderTest> {
    const [, , west] = parts();
    const authorization = await signedIn(west.url, 'login', username);
    const answer = await fetch(`${west.url}/v1/conversations`, { headers: { authorization } });
    const { conversations } = (await answer.json()) as {
      conversations: { conversationId: string }[];
    };
    const id = decodeId('cnv', conversations[0]?.conversationId ?? '');
    assert.ok(id !== undefined);
    const shards = JSON.parse((await parley(west, 'shard', 'list', '--json')).out) as Shard[];
    const leads = shards[new ShardMap(shards.length).getShard(id)]?.leader ?? 0;
    const broker = nodes.brokers[leads - 1];
    assert.ok(broker !== undefined, 'nobody leads it');
    return broker;
  }

  it('two users on different gateways keep chatting while one gateway and the leader are killed (R016)', async () => {
    const [, east, west] = parts();
    traffic = await ChatTraffic.create([east.url, west.url]);
    traffic.startSending(50);
    await traffic.waitForAcks();
    await east.kill();
    await traffic.waitForAcks();
    await (await leaderFor('bob')).kill();
    await traffic.waitForAcks();
    await traffic.finish();
    const [ana, bob] = traffic.sides;
    assert.deepEqual([...ana.wrong, ...bob.wrong], []);
    const accepted = new Map([...ana.accepted, ...bob.accepted]);
    const count = ana.sent.length + bob.sent.length;
    assert.equal(accepted.size, count, 'each message has a place of its own');
    assert.equal(Math.max(...accepted.keys()), count, 'and nothing else has one');
    for (const { seen } of traffic.sides)
      for (const [sequence, text] of accepted) assert.equal(seen.get(sequence), text);
  });

  it('a broker is not ready without a quorum, and a recovery stops a gateway that cannot reach the recovered node', async () => {
    const [, , west] = parts();
    const [first, second, last] = nodes.brokers;
    assert.ok(first !== undefined && second !== undefined && last !== undefined);
    await Promise.all(nodes.brokers.map((broker) => broker.kill()));
    await Promise.all([second, last].map((broker) => broker.start({}, WAIT_MS)));
    const isAnswer = (status: number, text: string) => async (): Promise<boolean> => {
      const answer = await fetch(`${last.url}/readyz`);
      return (await answer.text()) === `${text}\n` && answer.status === status;
    };
    await waitFor(isAnswer(200, 'ready'), 'a quorum', { timeoutMs: WAIT_MS });
    await second.kill();
    await waitFor(isAnswer(503, CUT_OFF), 'the broker not to be ready', { timeoutMs: WAIT_MS });

    const { PARLEY_POSTGRES_URL = '' } = west.settings;
    const recovered = await new BackupRunner(first).run(['recover', '--force'], {
      PARLEY_POSTGRES_URL,
    });
    assert.equal(recovered.code, 0, recovered.output);
    assert.doesNotMatch(recovered.output, /not fenced/);
    const isFenced = async (): Promise<boolean> =>
      west.log.includes('the cluster was recovered without this node') &&
      (await fetch(`${west.url}/livez`).catch(() => undefined)) === undefined;
    await waitFor(isFenced, 'the gateway to exit', { timeoutMs: WAIT_MS });
  });
});
