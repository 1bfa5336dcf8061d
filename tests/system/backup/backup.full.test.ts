// @gate
// @no-rerun
/** Tests backups of a running server, and restoring from them. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { cpSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { after, before, describe, it } from 'mocha';
import { call } from '../../harness/users/accounts.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { openArchive } from '../../../services/import-export/formats/archive.ts';
import { withDatabase } from '../../../services/recovery/ownership/database-guard.ts';
import { findUndeclaredState } from '../../../services/recovery/inventory/testing/undeclared-state.ts';
import { findRunningPostgres } from '../../../platform/postgres/embedded-postgres.ts';
import { BackupRunner } from './backup-runner.ts';
import { MediaClient, createRandomBytes, type Json } from '../../harness/users/media-client.ts';
import { searchIndexed } from '../search/search-indexing.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

interface Message {
  readonly content?: { readonly message?: { readonly text?: { readonly body?: string } } };
}

const EXPIRING = 'expires before the restore';

describe('backups of a running server', () => {
  const server = new ServerUnderTest();
  const kit = new BackupRunner(server);
  let ana: MediaClient;
  let bob: MediaClient;
  const file = createRandomBytes(300_000);
  let mediaId = '';
  /** A point in time between two messages. No backup was taken at this time. */
  let betweenMs = 0;
  const unfinished = { requestId: randomUUID() };
  let refreshToken = '';

  before(async () => {
    await server.start();
    ana = await MediaClient.signUp(server, 'ana');
    bob = await MediaClient.signUp(server, 'bob');
  });
  after(() => server.remove());

  async function sendTexts(...texts: readonly string[]): Promise<void> {
    for (const body of texts)
      await ana.requestOk(`POST /v1/conversations/direct:${bob.userId}/messages`, {
        body: { message: { text: { body } } },
      });
  }

  async function texts(by: MediaClient): Promise<readonly string[]> {
    const other = by === ana ? bob : ana;
    const { messages } = await by.requestOk(
      `GET /v1/conversations/direct:${other.userId}/messages`,
    );
    return (messages as readonly Message[]).flatMap(
      ({ content }) => content?.message?.text?.body ?? [],
    );
  }

  async function refresh(): Promise<void> {
    const { tokens } = await ana.requestOk('POST /v1/auth/refresh', { refreshToken });
    refreshToken = String((tokens as Json)['refreshToken']);
  }

  /** Imports a message from January 2020. */
  async function importMessage(day: number): Promise<void> {
    const path = join(server.root, 'history.jsonl');
    const timeMs = Date.UTC(2020, 0, day);
    const lines = [
      { type: 'conversation', id: 'old', name: 'Old', members: ['cleo'] },
      { type: 'message', conversation: 'old', sender: 'cleo', timeMs, text: 'hello' },
    ];
    writeFileSync(path, lines.map((line) => JSON.stringify(line)).join('\n'));
    const { code, output } = await kit.run([
      'import',
      path,
      '--source=old',
      '--missing-messages=keep',
    ]);
    assert.equal(code, 0, output);
  }

  it('a second backup stores only new data', async () => {
    await importMessage(1);
    const set = await kit.run(['settings', 'set', 'PARLEY_ENCRYPT_BY_DEFAULT=on']);
    assert.equal(set.code, 0, set.output);
    mediaId = await ana.upload(file);
    await ana.send(`direct:${bob.userId}`, mediaId);
    await sendTexts('one');
    await ana.create(file, unfinished);
    const body = { username: 'ana', password: 'correct horse battery' };
    refreshToken = String(
      (await call(server.url, 'POST', '/login', { body })).body['refresh_token'],
    );
    const first = await kit.create();
    assert.ok(first.newBytes > file.length);
    await sendTexts('two');
    await ana.requestOk(`POST /v1/conversations/direct:${bob.userId}/messages`, {
      body: { message: { text: { body: EXPIRING }, expireAfterMs: 5000 } },
    });
    betweenMs = Date.now();
    await new Promise((done) => setTimeout(done, 20));
    await sendTexts('three');
    const second = await kit.create();
    assert.ok(second.newBytes < first.newBytes - file.length / 2, JSON.stringify([first, second]));
    // The second backup still has the file, and its size also counts the accounts and the parity.
    assert.ok(second.bytes >= second.newBytes + file.length, JSON.stringify(second));
    assert.ok(Math.abs(second.bytes - first.newBytes) < second.newBytes, JSON.stringify(first));
    const { out } = await kit.run(['backup', 'list', kit.place]);
    assert.match(out, /^TIME .*\n.*4 +not tested\n.*4 +not tested\n$/);
  });

  it('the inventory declares every table and file that the server has stored', async () => {
    const connection = findRunningPostgres(server.dataDir);
    assert.ok(connection !== undefined);
    const undeclared = await withDatabase(
      { ...connection, password: connection.password.reveal() },
      (database) => findUndeclaredState({ database, dataDirs: [server.dataDir] }),
    );
    assert.deepEqual(undeclared, []);
  });

  it('a test restores the backup and finds the same data as on the server, apart from a later import', async () => {
    await importMessage(2);
    const { code, output } = await kit.run(['backup', 'test', kit.place]);
    assert.equal(code, 0, output);
    assert.match(output, /passed on .*: 2 conversations, 2 compared/);
    assert.deepEqual(readdirSync(join(server.dataDir, 'backup')), ['lock']);
  });

  it('a point in time between two backups is restored with accounts, settings, files and search', async () => {
    await server.killAll();
    renameSync(server.dataDir, `${server.dataDir}-lost`);
    const at = new Date(betweenMs).toISOString();
    const { code, output } = await kit.run(['restore', kit.place, '--at', at]);
    assert.equal(code, 0, output);
    assert.match(output, /data to its state at /);
    assert.match(output, /revocation log ENDS at .*SIGNED OUT.*Start the server/s);
    const hold = await kit.run(['hold', 'add', 'bob']);
    assert.equal(hold.code, 0, hold.output);
    await server.start();
    const rows = `GET /v1/conversations/direct:${ana.userId}/rows`;
    await waitFor(
      async () => JSON.stringify(await bob.requestOk(rows)).includes('"trim"'),
      'the expiry',
    );
    assert.deepEqual((await texts(bob)).toSorted(), ['one', 'two']);
    const settings = await kit.run(['settings', 'list']);
    assert.match(settings.out, /^PARLEY_ENCRYPT_BY_DEFAULT +set .* on$/m);
    await sendTexts('four');
    assert.deepEqual((await texts(ana)).toSorted(), ['four', 'one', 'two']);
    const found = async (): Promise<number> => {
      const { results } = await searchIndexed([server], () =>
        bob.requestOk('GET /search-messages?q=two'),
      );
      return (results as readonly unknown[]).length;
    };
    await waitFor(async () => (await found()) === 1, 'the index to be filled');
    const { url } = await bob.requestOk(`GET /v1/media/${mediaId}`);
    assert.ok((await bob.download(url)).equals(file));
  });

  it('a hold that was added before the start preserves the messages that expired meanwhile', async () => {
    const path = join(server.root, 'held.zip');
    const { code, output } = await kit.run(['export', '--held', '--user', 'bob', '--output', path]);
    assert.equal(code, 0, output);
    const archive = await openArchive(path, () => undefined);
    const name = [...archive.files.keys()].find((one) => /^held\/cnv_\w+\.ndjson$/.test(one));
    const held = name === undefined ? '' : await readText(await archive.open(name));
    archive.close();
    assert.ok(held.includes(EXPIRING), held);
  });

  it('an upload that was open during the backup starts again', async () => {
    const { url } = await ana.requestOk(`GET /v1/media/${await ana.upload(file, unfinished)}`);
    assert.ok((await ana.download(url)).equals(file));
  });

  it('a file system backup gets the later revocations, except for one that is undone', async () => {
    const copy = join(server.root, 'copy');
    const settings = { PARLEY_BACKUP_TO: kit.place };
    const path = `/v1/conversations/direct:${bob.userId}/messages`;
    const sequences: unknown[] = [];
    for (const body of ['secret', 'mistake']) {
      const sent = await ana.requestOk(`POST ${path}`, { body: { message: { text: { body } } } });
      sequences.push(sent['sequence']);
    }
    await server.stop();
    cpSync(server.dataDir, copy, { recursive: true });
    await server.start(settings);
    for (let i = 0; i < 10; i++) await refresh();
    for (const sequence of sequences) await ana.requestOk(`DELETE ${path}/${String(sequence)}`);
    assert.equal((await kit.run(['user', 'disable', 'bob'])).code, 0);
    await server.stop();
    const putBack = (): void => {
      rmSync(server.dataDir, { recursive: true });
      cpSync(copy, server.dataDir, { recursive: true });
    };
    const recover = async (...flags: string[]): Promise<string> => {
      const { code, output } = await kit.run(['recover', ...flags], settings);
      assert.equal(code, 0, output);
      return output;
    };
    putBack();
    // A machine that is restored from a snapshot starts the server before the operator can run the command.
    await server.start();
    await server.stop();
    const report = await recover();
    assert.match(report, /account disabled \(1\)\n.* bob \(usr_[^]*log is complete up to/);
    const id = new RegExp(`(\\w{16})  .*sequence ${String(sequences[1])}\\b`).exec(report)?.[1];
    putBack();
    for (let i = 0; i < 2; i++)
      assert.match(await recover('--undo', id ?? assert.fail(report)), /Undid 1 later/);
    await server.start();
    assert.deepEqual((await texts(ana)).toSorted(), ['four', 'mistake', 'one', 'two']);
    await assert.rejects(texts(bob), /SESSION_REVOKED|ACCOUNT_SUSPENDED/);
    await refresh();
  });
});
