// @covers services/recovery/losses admin/health/loss- services/recovery/inventory platform/database/write- cli/accept-loss
// @no-rerun
/** Two nodes meet a lagging standby, and old and divided copies of their stores. The tests run in order. */
import assert from 'node:assert/strict';
import { cpSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import { call } from '../harness/users/accounts.ts';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitFor, waitForSuccess } from '../../core/testing/wait-for.ts';
import { readText } from '../../platform/system/file-text.ts';
import { openArchive } from '../../services/import-export/formats/archive.ts';
import { TOTAL_WRITES } from '../../services/recovery/inventory/write-counters.ts';
import { buildUrl, PostgresUnderTest } from '../log-engines/postgres-under-test.ts';
import { query } from '../migration/external-postgres.ts';
import { BackupRunner } from '../system/backup/backup-runner.ts';
import { MediaClient } from '../harness/users/media-client.ts';
import type { ServerUnderTest } from '../harness/server-under-test.ts';
import { callAdmin, DoctorFixture, expectProblems, fetchProblems, WAIT } from './doctor-fixture.ts';

const PLAIN = { mimeType: 'application/octet-stream' };
const OLD_DATABASE = /the database went back in time/;
const OLD_FILES = /the file store went back in time/;

describe('stores that go back in time or split', function () {
  this.timeout(400_000);
  const fixture = new DoctorFixture();
  const [media, copy] = [join(fixture.root, 'media'), join(fixture.root, 'copy')];
  let primary: PostgresUnderTest;
  let standby: PostgresUnderTest;
  let one: ServerUnderTest;
  let two: ServerUnderTest;
  let ana: MediaClient;
  let benId: string;

  const getUrl = (name = 'chat'): string =>
    buildUrl([primary, standby]).replace(/postgres\?.*/, `${name}?sslmode=disable`);
  const upload = (node: ServerUnderTest): Promise<string> =>
    ana.withServer(node).upload(Buffer.alloc(100), PLAIN);
  const diagnose = async (): Promise<string> => (await fetchProblems(one)).join('\n');
  const waitForLog = (pattern: RegExp): Promise<unknown> =>
    waitFor(() => pattern.test(one.log + two.log), String(pattern), WAIT);

  async function accept(): Promise<string> {
    const { code, out, output } = await new BackupRunner(one).run(['accept-loss', '--yes']);
    assert.equal(code, 0, output);
    await expectProblems([one, two]);
    return out + output;
  }

  async function setSynchronousStandbys(server: PostgresUnderTest, names: '' | '*'): Promise<void> {
    await server.query(`alter system set synchronous_standby_names = '${names}'`);
    await server.query('select pg_reload_conf()');
  }

  async function failOver(): Promise<void> {
    await primary.kill();
    await standby.promote();
    [primary, standby] = [standby, primary];
    await setSynchronousStandbys(primary, '*');
    await standby.follow(primary);
  }

  async function search(word: string): Promise<void> {
    await waitForSuccess(async () => {
      assert.match(
        JSON.stringify(await ana.requestOk(`GET /v1/search/messages?query=${word}`)),
        new RegExp(word),
      );
    }, WAIT);
  }

  async function addHold(username: string): Promise<void> {
    const cli = new BackupRunner(one);
    const { code, output } = await cli.run(['hold', 'add', username, '--reason', 'case']);
    assert.equal(code, 0, output);
    const isActive = async () => (await cli.run(['hold', 'list'])).out.includes(' active ');
    await waitFor(isActive, `the hold on ${username}`, WAIT);
  }

  before(async () => {
    [primary, standby] = await PostgresUnderTest.createPair();
    await primary.query('create database chat');
    const env = {
      PARLEY_POSTGRES_URL: getUrl(),
      PARLEY_MEDIA_DIR: media,
      PARLEY_CLUSTER_NODES: `1=127.0.0.1:${await findFreePort()}`,
      PARLEY_CLUSTER_GATEWAYS: `2=127.0.0.1:${await findFreePort()}`,
    };
    [one, two] = [fixture.addNode(env), fixture.addNode({ ...env, PARLEY_ROLES: 'gateway' })];
    await Promise.all([one.start({}, WAIT.timeoutMs), two.start({}, WAIT.timeoutMs)]);
    ana = await MediaClient.signUp(one, 'ana');
    await upload(one);
  });
  after(async () => {
    await fixture.remove();
    await Promise.all([primary.remove(), standby.remove()]);
  });

  it('a failover to a synchronous standby raises no alarm', async () => {
    await expectProblems([one]);
    assert.equal((await query(getUrl(), `select where (${TOTAL_WRITES}) > 0`)).length, 1);
    await failOver();
    await expectProblems([one, two]);
  });

  it('a failover to a lagging standby is reported, and revives no session or token', async () => {
    const body = { username: 'ben', password: 'correct horse battery' };
    const ben = (await call(two.url, 'POST', '/signup', { body })).body;
    benId = String(ben['user_id']);
    await callAdmin(one, (admin) =>
      admin.createToken({ name: 'leaked', scopes: ['server', 'workspace'] }),
    );
    const [token] = await query(getUrl(), 'select token_id from service_tokens');
    await setSynchronousStandbys(primary, '');
    const [sender] = await primary.query('select pid from pg_stat_replication');
    process.kill(Number(sender?.['pid']), 'SIGSTOP');
    await callAdmin(two, (admin) => admin.revokeToken({ tokenId: String(token?.['token_id']) }));
    await callAdmin(two, (admin) => admin.endSessions({ user: 'ben' }));
    const announced = 'select from sessions where announced_at is not null';
    await waitFor(async () => (await query(getUrl(), announced)).length > 0, 'the log', WAIT);
    await ana.requestOk(`POST /v1/conversations/direct:${benId}/messages`, {
      body: { message: { text: { body: 'pelican' } } },
    });
    await search('pelican');
    await addHold('ben');
    await failOver();
    await waitForLog(OLD_DATABASE);
    // The second node records another loss if it knows of writes that the first had not seen.
    for (const node of [one, two])
      await waitForSuccess(async () => {
        const found = await fetchProblems(node);
        const isLoss = found.every((line) => OLD_DATABASE.test(line));
        assert.ok(isLoss && [1, 2].includes(found.length), found.join('\n'));
      }, WAIT);
    const [first, second] = (await diagnose()).matchAll(/fell from (\d+) to (\d+)/g);
    assert.ok(first);
    if (second) assert.equal(second[2], first[1], 'the records cover different writes');
    const live = (table: string): Promise<readonly unknown[]> =>
      query(getUrl(), `select from ${table} where revoked_at is null`);
    assert.deepEqual(
      [(await live('sessions')).length, (await live('service_tokens')).length],
      [1, 0],
    );
    const { out } = await new BackupRunner(one).run([
      'audit',
      'list',
      '--act',
      'revocation',
      '--json',
    ]);
    assert.ok(out.includes(benId), out);
  });

  it('search finds the messages whose index entries were lost', () => search('pelican'));

  it('a lost hold and a new hold both keep deleted messages', async () => {
    const body = { username: 'cyd', password: 'correct horse battery' };
    const cydId = String((await call(two.url, 'POST', '/signup', { body })).body['user_id']);
    await addHold('cyd');
    for (const userId of [benId, cydId]) {
      const { conversationId, sequence } = await ana.requestOk(
        `POST /v1/conversations/direct:${userId}/messages`,
        { body: { message: { text: { body: 'heron' } } } },
      );
      const id = String(conversationId);
      await ana.requestOk(`DELETE /v1/conversations/${id}/messages/${Number(sequence)}`);
      const path = join(fixture.root, `${userId}.zip`);
      await waitForSuccess(async () => {
        rmSync(path, { force: true });
        const args = ['export', '--user', userId, '--held', '--output', path];
        const { code, output } = await new BackupRunner(one).run(args);
        assert.equal(code, 0, output);
        const archive = await openArchive(path, () => undefined);
        try {
          assert.match((await readText(await archive.open(`held/${id}.ndjson`))) ?? '', /heron/);
        } finally {
          archive.close();
        }
      }, WAIT);
    }
  });

  it('the loss outlasts a restart, until the operator accepts it', async () => {
    await Promise.all([one.kill(), two.kill()]);
    await Promise.all([one.start({}, WAIT.timeoutMs), two.start({}, WAIT.timeoutMs)]);
    const listed = await new BackupRunner(one).run(['accept-loss']);
    assert.equal(listed.code, 1);
    assert.match(listed.out, OLD_DATABASE);
    assert.match(await diagnose(), OLD_DATABASE);
    for (const request of [{ lossIds: ['x'] }, { mediaIds: ['x'] }])
      await assert.rejects(
        callAdmin(one, (admin) => admin.acceptLosses(request)),
        /Ids/,
      );
    assert.match(await accept(), /Accepted (1 loss|2 losses) and 0 missing files/);
    const audited = "select from audit_log where act = 'admin.accept-losses' and outcome = 'done'";
    assert.equal((await query(getUrl(), audited)).length, 1);
  });

  it('files that return need no acceptance', async () => {
    renameSync(media, copy);
    assert.match(await diagnose(), OLD_FILES);
    cpSync(copy, media, { recursive: true });
    rmSync(copy, { recursive: true });
    await expectProblems([one]);
  });

  it('new uploads do not hide a file store that went back', async () => {
    cpSync(media, copy, { recursive: true });
    const lost = await upload(two);
    rmSync(media, { recursive: true });
    renameSync(copy, media);
    for (let i = 0; i < 15; i++) await upload(two);
    await waitForLog(OLD_FILES);
    assert.match(await diagnose(), OLD_FILES);
    assert.match(await accept(), new RegExp(`Missing: ${lost}`));
    const cli = new BackupRunner(one);
    const { code, output } = await cli.run(['backup', 'to', cli.place]);
    assert.equal(code, 0, output);
    assert.doesNotMatch(output, /missing/);
  });

  it('a node that a move left on the old copies is reported, and cannot be accepted', async () => {
    await Promise.all([one.stop(), two.stop()]);
    await primary.query('create database moved template chat');
    cpSync(media, copy, { recursive: true });
    const moved = { PARLEY_POSTGRES_URL: getUrl('moved'), PARLEY_MEDIA_DIR: copy };
    await Promise.all([one.start(moved, WAIT.timeoutMs), two.start({}, WAIT.timeoutMs)]);
    const splits = [/1 and 2 use different copies of the database/, /copies of the file store/];
    for (const split of splits) await waitForLog(split);
    await expectProblems([one, two], ...splits);
    await assert.rejects(
      callAdmin(one, (admin) => admin.acceptLosses({})),
      /nothing was accepted/,
    );
    assert.match(
      (await new BackupRunner(one).run(['accept-loss', '--yes'])).output,
      /cannot accept/,
    );
  });

  it('its writes count as lost once it moves, although another node wrote more', async () => {
    await MediaClient.signUp(two, 'cleo');
    await two.stop();
    for (const name of ['dan', 'eve', 'finn', 'gus']) await MediaClient.signUp(one, name);
    await two.start(
      { PARLEY_POSTGRES_URL: getUrl('moved'), PARLEY_MEDIA_DIR: copy },
      WAIT.timeoutMs,
    );
    assert.match((await fetchProblems(two)).join(), OLD_DATABASE);
    await accept();
  });
});
