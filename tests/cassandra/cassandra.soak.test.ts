// @requires java-17 jdk maven openssl
// @no-rerun
/** A real server with its history in a real Cassandra. The tests build on each other. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdtempSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import { deriveSeed } from '../../core/testing/test-seed.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { checkHistoryTable } from '../../platform/data-directory/open-history.ts';
import { checkHistory } from '../checker/chat-checker.ts';
import { BackupRunner } from '../system/backup/backup-runner.ts';
import { createRandom, NEMESIS_ENV, startLoad } from '../system/crashes/nemesis-run.ts';
import { RestUser, type Json } from '../harness/users/rest-user.ts';
import { searchIndexed } from '../system/search/search-indexing.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { CassandraUnderTest } from './cassandra-under-test.ts';

const PATIENCE = { timeoutMs: 90_000 };

describe('history in Cassandra', () => {
  const cassandra = new CassandraUnderTest();
  const env: Record<string, string> = {
    ...NEMESIS_ENV,
    PARLEY_SHARDS: '2',
    PARLEY_RATE_LIMITS: 'off',
    PARLEY_HISTORY_ARCHIVE_AFTER_MS: '1000',
  };
  const server = new ServerUnderTest({ env });
  const cli = new BackupRunner(server);
  const texts: string[] = [];
  let ana: RestUser;
  let direct = '';

  async function send(count: number): Promise<void> {
    for (let i = 0; i < count; i++) {
      const text = `message ${texts.length + 1}`;
      assert.ok(Number((await ana.sendText(direct, text))['status']) < 300);
      texts.push(text);
    }
  }

  const readPage = (query: string): Promise<Json> =>
    ana.request('GET', `/v1/conversations/${direct}/messages?${query}`);

  async function assertAllReadable(): Promise<void> {
    const found: string[] = [];
    for (let query = ''; ;) {
      const page = await readPage(`limit=100${query}`);
      assert.equal(page['status'], 200, JSON.stringify(page));
      const messages = page['messages'] as Json[];
      found.unshift(
        ...messages.map((one) => /(message|edited) \d+/.exec(JSON.stringify(one))?.[0] ?? ''),
      );
      const oldest = Number(messages[0]?.['sequence']);
      if (oldest === 1) break;
      query = `&before=${oldest}`;
    }
    assert.deepEqual(found, texts);
  }

  async function waitForMetric(name: string, min: number): Promise<void> {
    const pattern = new RegExp(`^parley_store_history_${name}\\S* (\\d+)`, 'm');
    const read = async (): Promise<string> => (await fetch(`${server.url}/metrics`)).text();
    await waitFor(async () => Number(pattern.exec(await read())?.[1]) >= min, name, PATIENCE);
  }

  async function restart(): Promise<void> {
    assert.equal(await server.stop(), 0, server.log);
    await server.start();
  }

  async function run(...args: string[]): Promise<string> {
    const { code, out, output } = await cli.run(args);
    assert.equal(code, 0, out + output);
    return out + output;
  }

  async function runDoctor(): Promise<string> {
    const { out, output } = await cli.run(['doctor']);
    return out + output;
  }

  async function exportTexts(...flags: string[]): Promise<Set<string>> {
    const cwd = mkdtempSync(join(server.root, 'export-'));
    await run('export', '--everything', ...flags, '--output', `${cwd}.zip`);
    execFileSync('jar', ['xf', `${cwd}.zip`], { cwd });
    const exported = execFileSync('grep', ['-rhoE', '(message|edited|private) [0-9]+', cwd]);
    return new Set(exported.toString().split('\n'));
  }

  before(async () => {
    await cassandra.prepare();
    await cassandra.start('periodic');
    env['PARLEY_HISTORY_URL'] = cassandra.getUrl('first');
    await server.start();
    ana = await new RestUser(server.url, 'ana').signUp();
    direct = `direct:${(await new RestUser(server.url, 'bob').signUp()).userId}`;
  });
  after(() => Promise.all([server.remove(), cassandra.remove()]));

  it('explains a wrong password, an untrusted certificate and a missing keyspace', async () => {
    const url = cassandra.getUrl('absent');
    for (const [wrong, cause] of [
      [url.replace(':cassandra@', ':wrong@'), /password are incorrect/],
      [url.replace(/&ca=.*/, ''), /self-signed certificate/],
      [url.replace('replication=1&', ''), /keyspace absent does not exist/],
    ] as const)
      assert.match((await checkHistoryTable(wrong))?.cause ?? '', cause);
  });

  it('reports a keyspace with a single replica only if the brokers are replicated', async () => {
    const url = `${cassandra.getUrl('single')}&unsynced=allow`;
    assert.equal(await checkHistoryTable(url, false), undefined);
    assert.match((await checkHistoryTable(url, true))?.cause ?? '', /single replica/);
  });

  it('moves nothing until Cassandra syncs its writes, and then drains the backlog', async () => {
    await send(360);
    await waitForMetric('stalled', 1);
    assert.match(await runDoctor(), /commitlog_sync/);
    await cassandra.kill();
    await cassandra.start();
    await waitForMetric('moved_total', 2);
    await assertAllReadable();
  });

  it('keeps sends, lists and recent history working while Cassandra does not respond', async () => {
    await restart();
    assert.equal((await readPage('before=10'))['status'], 200);
    cassandra.setFrozen(true);
    const old = await readPage('before=200');
    assert.equal(old['status'], 503);
    assert.match(JSON.stringify(old), /older messages are temporarily unavailable/);
    await send(5);
    assert.equal((await readPage('limit=100'))['status'], 200);
    assert.equal((await ana.request('GET', '/v1/conversations'))['status'], 200);
    cassandra.setFrozen(false);
    await waitFor(async () => (await readPage('before=200'))['status'] === 200, 'reads', PATIENCE);
  });

  it('reads archived history after a shard split', async () => {
    await run('shard', 'split', '--to', '16', '--yes');
    await send(5);
    await assertAllReadable();
  });

  it('edits, deletes and exports archived messages', async () => {
    const edit = { target: { sequence: 3 }, message: { text: { body: 'edited 3' } } };
    for (const body of [{ edit }, { delete: { target: { sequence: 5 } } }]) {
      const request = { clientMessageId: randomUUID(), body };
      const response = await ana.request('POST', `/v1/conversations/${direct}/messages`, request);
      assert.ok(Number(response['status']) < 300, JSON.stringify(response));
    }
    texts[2] = 'edited 3';
    texts[4] = '';
    await server.kill();
    await server.start();
    const found = await exportTexts();
    assert.deepEqual(
      texts.filter((text) => !found.has(text)),
      [],
    );
    assert.equal(found.has('message 5'), false);
    await assertAllReadable();
  });

  it('reads threads, rebuilds search, and applies holds and erasure across both tiers', async () => {
    await restart();
    const eve = await new RestUser(server.url, 'eve').signUp();
    const conversationId = String(
      (await eve.sendText(`direct:${ana.userId}`, 'private 1'))['conversationId'],
    );
    const path = `/v1/conversations/${conversationId}`;
    const reply = (body: string): Promise<Json> =>
      eve.request('POST', `${path}/messages`, {
        body: { message: { text: { body }, threadRoot: 1 } },
      });
    await reply('private 2');
    for (let i = 0; i < 230; i++) await ana.sendText(conversationId, 'filler');
    await waitForMetric('moved_total', 1);
    await reply('private 3');
    const readPrivate = async (from: string): Promise<string> => {
      const response = await ana.request('GET', from);
      assert.equal(response['status'], 200, JSON.stringify(response));
      return [...new Set(JSON.stringify(response).match(/(?<=private )\d/g))].sort().join('');
    };
    const thread = `${path}/threads/1`;
    assert.equal(await readPrivate(thread), '123');

    await run('search', 'rebuild');
    await waitFor(
      async () => (await run('search', 'status')).includes('up to date'),
      'the rebuild',
      PATIENCE,
    );
    assert.equal(
      await searchIndexed([server], () => readPrivate('/v1/search/messages?query=private')),
      '123',
    );

    await run('hold', 'add', 'eve', '--reason', 'case 1');
    await waitFor(
      async () => (await run('hold', 'list')).includes(' active '),
      'the hold',
      PATIENCE,
    );
    await eve.request('DELETE', `${path}/messages/2`);
    assert.equal(await readPrivate(thread), '13');
    await restart();
    assert.ok((await exportTexts('--held')).has('private 2'));

    await run('hold', 'remove', eve.userId);
    await run('user', 'erase', 'eve', '--yes', '--messages');
    await waitFor(async () => (await readPrivate(thread)) === '', 'the erasure', PATIENCE);
    assert.doesNotMatch([...(await exportTexts())].join(), /private/);
  });

  it('refills a lost keyspace, even from a backup that was created after the loss', async () => {
    await cli.create();
    cassandra.setFrozen(true);
    await run('backup', 'test', cli.place).finally(() => cassandra.setFrozen(false));
    env['PARLEY_HISTORY_URL'] = cassandra.getUrl('second');
    await restart();
    assert.equal((await readPage('before=10'))['status'], 503);
    assert.match(await runDoctor(), /--history-only/);
    const incomplete = `${cli.place}-incomplete`;
    await run('backup', 'to', incomplete);
    const { out, output } = await cli.run(['backup', 'test', incomplete]);
    assert.match(out + output, /missing or corrupt segments: [1-9]/);
    await cli.create();
    await run('restore', cli.place, '--history-only');
    await assertAllReadable();
  });

  it('restores a backup after the loss of both the disk and the keyspace', async () => {
    await server.killAll();
    renameSync(server.dataDir, `${server.dataDir}-lost`);
    const { output } = await cli.run(['restore', cli.place], { PARLEY_HISTORY_URL: '' });
    assert.match(output, /set PARLEY_HISTORY_URL/);
    env['PARLEY_HISTORY_URL'] = cassandra.getUrl('third');
    await run('restore', cli.place, '--dry-run');
    // Without `replication`, a command fails unless the keyspace exists.
    const url = new URL(env['PARLEY_HISTORY_URL']);
    url.searchParams.delete('replication');
    const probe = await cli.run(['restore', cli.place, '--dry-run'], {
      PARLEY_HISTORY_URL: url.href,
    });
    assert.match(probe.output, /keyspace third does not exist/);
    await run('restore', cli.place);
    await server.start();
    await assertAllReadable();
  });

  it('loses nothing when the server is killed while history moves', async () => {
    const load = await startLoad({ server, random: createRandom(deriveSeed(7)), users: 2 });
    for (let kill = 0; kill < 3; kill++) {
      await waitForMetric('moved_total', 1);
      await server.kill();
      await server.start();
    }
    assert.equal(await load.stop(), 0);
    const { violations } = checkHistory({ events: load.events, finals: await load.readAll() });
    assert.deepEqual([...violations, ...load.broken], []);
  });

  it('returns to the embedded store', async () => {
    env['PARLEY_HISTORY_MODE'] = 'recall';
    await restart();
    await waitFor(() => server.log.includes('back in the embedded store'), 'the recall', PATIENCE);
    await cassandra.kill();
    env['PARLEY_HISTORY_URL'] = '';
    await restart();
    await assertAllReadable();
  });
});
