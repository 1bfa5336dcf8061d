// @no-rerun
// @covers broker/runtime/quarantine broker/runtime/shard admin/quarantine cli/quarantine api/conversations/channel-directory
/** Injects an exception into `apply` on three real nodes. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { after, before, describe, it } from 'mocha';
import { type ConversationId, createClient, memoryStore } from '@parley/sdk';
import { createAuth } from '@parley/sdk/auth';
import { nodeWebSocket } from '@parley/sdk/node';
import { ClusterProcess } from '../harness/cluster-process.ts';
import { fetchMetric } from '../harness/metrics-page.ts';
import { COMMAND_KIND } from '../../core/commands/command.ts';
import { getSlot, parseId } from '../../core/ids.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { RestUser } from '../harness/users/rest-user.ts';
import { searchIndexed } from '../system/search/search-indexing.ts';

const PARLEY = fileURLToPath(new URL('../../tools/parley.ts', import.meta.url));
const WAIT = { timeoutMs: 60_000, intervalMs: 100 };

describe('an exception in apply on three nodes', () => {
  const root = mkdtempSync(join(tmpdir(), 'parley-quarantine-'));
  const faultFile = join(root, 'fault');
  let cluster: ClusterProcess;
  let ann: RestUser;
  let bob: RestUser;
  /** Two channels in shard 0, and one in shard 1. */
  let [broken, neighbor, remote] = ['', '', ''];

  async function parley(...args: string[]): Promise<string> {
    const dataDir = join(cluster.dataDir, 'node-2');
    const { stdout, stderr } = await promisify(execFile)(process.execPath, [
      PARLEY,
      '--data-dir',
      dataDir,
      ...args,
    ]);
    return stdout + stderr;
  }

  async function createChannel(shard: number): Promise<string> {
    const body = { requestId: randomUUID(), name: randomUUID(), channel: true };
    const id = String((await ann.request('POST', '/v1/conversations', body))['conversationId']);
    if (getSlot(parseId('cnv', id, 'id')) % 2 !== shard) return createChannel(shard);
    await bob.request('POST', `/v1/channels/${id}:join`, {});
    await ann.sendText(id, `needle ${id}`);
    return id;
  }

  const read = async (path: string): Promise<string> =>
    JSON.stringify(await bob.request('GET', path));

  before(async () => {
    cluster = await ClusterProcess.start({
      PARLEY_SHARDS: '2',
      PARLEY_RATE_LIMITS: 'off',
      APPLY_FAULT_FILE: faultFile,
      NODE_OPTIONS: `--import=${new URL('../harness/preload/apply-fault.ts', import.meta.url).href}`,
    });
    ann = await new RestUser(cluster.url, 'ann').signUp();
    bob = await new RestUser(cluster.url, 'bob').signUp();
    [broken, neighbor, remote] = [
      await createChannel(0),
      await createChannel(0),
      await createChannel(1),
    ];
    await waitFor(
      async () => {
        const hits = await searchIndexed(cluster.nodes, () =>
          read('/v1/search/messages?query=needle'),
        );
        return hits.includes(broken) && hits.includes(neighbor);
      },
      'the search index',
      WAIT,
    );
  });
  after(async () => {
    await cluster.remove();
    rmSync(root, { recursive: true });
  });

  it('leaves the other conversations of the shard working, with no operator', async () => {
    writeFileSync(faultFile, '');
    const startedMs = performance.now();
    const id = randomUUID();
    await waitFor(
      async () => /is quarantined/.test(JSON.stringify(await ann.sendText(broken, 'poison', id))),
      'the quarantine',
      WAIT,
    );
    assert.equal((await ann.sendText(neighbor, 'still here'))['reason'], undefined);
    process.stdout.write(
      `NOTE the shard served again ${Math.round(performance.now() - startedMs)} ms after the failing send\n`,
    );

    const countQuarantined = async (): Promise<number[]> =>
      Promise.all(cluster.nodes.map(({ url }) => fetchMetric(url, 'parley_store_quarantined')));
    await waitFor(async () => (await countQuarantined()).includes(1), 'the gauge', WAIT);
    await assert.rejects(parley('doctor'), { stdout: /1 conversation or account is quarantined/ });
    assert.match(await parley('quarantine', 'list'), new RegExp(`${broken}.*send +${ann.userId}`));
    const logs = readdirSync(cluster.dataDir, { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.log') && !name.includes('state'))
      .map((name) => readFileSync(join(cluster.dataDir, name), 'utf8'))
      .join('');
    assert.match(logs, new RegExp(`${broken}.*send.*${ann.userId}.*failed to apply`));
    assert.doesNotMatch(logs, /poison/);
  });

  it('omits the content from lists, search and exports', async () => {
    assert.match(await read(`/v1/conversations/${broken}/messages`), /is quarantined/);
    for (const path of ['/v1/conversations', '/v1/search/messages?query=needle', '/v1/channels']) {
      const response = await read(path);
      assert.ok(response.includes(neighbor) && !response.includes(`needle ${broken}`), response);
    }
    for (const path of ['/v1/activity', '/v1/threads'])
      assert.match(await read(path), /"status":200/);
    await parley('export', '--user', 'bob', '--output', join(root, 'bob.zip'));
    const zip = readFileSync(join(root, 'bob.zip'));
    const names = [`quarantined/${broken}`, `conversations/${neighbor}`, `conversations/${broken}`];
    assert.deepEqual(
      names.map((name) => zip.includes(name)),
      [true, true, false],
    );
  });

  it('delays only that conversation in an outbox, and delivers everything after a fix', async () => {
    const { url } = cluster;
    const auth = createAuth({ url });
    await auth.logIn({ username: 'bob', password: 'a long password' });
    const client = createClient({
      url,
      credential: auth.credential,
      store: memoryStore(),
      transports: [await nodeWebSocket()],
    });
    await client.start();
    try {
      const send = (id: string): Promise<unknown> =>
        client.conversation(id as ConversationId).send({ text: { body: 'queued' } }).accepted;
      const waiting = send(broken);
      await send(neighbor);
      await assert.rejects(parley('quarantine', 'release', broken), /still quarantined/);
      rmSync(faultFile);
      assert.match(await parley('quarantine', 'release', broken), /Released/);
      await waiting;
    } finally {
      await client.stop();
    }
    assert.deepEqual(
      (await read(`/v1/conversations/${broken}/messages`)).match(/"body":"(poison|queued)"/g),
      ['"body":"poison"', '"body":"queued"'],
    );
    const hits = await searchIndexed(cluster.nodes, () => read('/v1/search/messages?query=poison'));
    assert.ok(hits.includes(broken), hits);
    assert.match(await parley('audit', 'list', '--about', broken), /release-quarantine/);
  });

  it('denies access while a removal is kept, and discards the removal only by force', async () => {
    writeFileSync(faultFile, String(COMMAND_KIND.removeMember));
    await ann.request('DELETE', `/v1/conversations/${broken}/members/${bob.userId}`);
    assert.match(await read(`/v1/conversations/${broken}/messages`), /is quarantined/);
    await assert.rejects(parley('quarantine', 'release', broken, '--discard'), /add --force/);
    await parley('quarantine', 'release', broken, '--discard', '--force');
    assert.match(await read(`/v1/conversations/${broken}/messages`), /needle/);
  });

  it('rejects requests to a stopped shard, and lists the channels of the others', async () => {
    writeFileSync(faultFile, String(COMMAND_KIND.holds));
    await parley('hold', 'add', neighbor).catch(() => undefined);
    await waitFor(
      async () => /shard stopped/.test(await read(`/v1/conversations/${neighbor}`)),
      'the shard to stop',
      WAIT,
    );
    assert.match(JSON.stringify(await ann.sendText(neighbor, 'hello')), /shard stopped/);
    await assert.rejects(parley('doctor'), { stdout: /stopped shard 0 after a fault/ });
    const directory = await read('/v1/channels');
    assert.ok(directory.includes('"partial":true') && directory.includes(remote), directory);
    const body = { name: 'unchecked' };
    const renamed = await ann.request('PATCH', `/v1/conversations/${remote}`, body);
    assert.equal(renamed['reason'], 'SHARD_UNAVAILABLE');
  });
});
