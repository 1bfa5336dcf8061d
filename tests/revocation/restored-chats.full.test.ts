// @gate
// @no-rerun
/**
 * Tests the changes in conversations that the seeded restore test cannot reach: those during a database outage, in
 * encrypted groups with real SDK clients, and to a scheduled message.
 */
import assert from 'node:assert/strict';
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import { type Client, createClient, memoryStore } from '@parley/sdk';
import { endToEnd } from '@parley/sdk/e2ee';
import { nodeWebSocket } from '@parley/sdk/node';
import pg from 'pg';
import { waitFor } from '../../core/testing/wait-for.ts';
import { EmbeddedPostgres, formatPostgresUrl } from '../../platform/postgres/embedded-postgres.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { ScheduleUser } from '../harness/users/schedule-user.ts';
import { BackupRunner } from '../system/backup/backup-runner.ts';

interface Member {
  readonly user: ScheduleUser;
  readonly client: Client;
}

const DAY_MS = 86_400_000;

describe('conversations after a restore', () => {
  const env: Record<string, string> = { PARLEY_SHARDS: '2', PARLEY_RATE_LIMITS: 'off' };
  const server = new ServerUnderTest({ env });
  const cli = new BackupRunner(server);
  const postgres = new EmbeddedPostgres({ dataDir: join(server.root, 'database') });
  const clients: Client[] = [];
  let ana: Member;
  let bob: Member;
  let cyd: Member;
  let [encrypted, encryptedLater, plain] = ['', '', ''];

  async function connect(): Promise<Member> {
    const user = await new ScheduleUser(server).signIn('signUp');
    const e2ee = endToEnd();
    const client = createClient({
      ...{ url: server.url, store: memoryStore(), transports: [await nodeWebSocket()], e2ee },
      credential: async () => ({ token: user.token, userId: user.userId }),
    });
    clients.push(client);
    await client.start();
    await waitFor(() => e2ee.state.get().phase === 'ready', 'the keys');
    return { user, client };
  }

  async function sql(text: string): Promise<number> {
    const database = new pg.Client(env['PARLEY_POSTGRES_URL']);
    await database.connect();
    return (await database.query(text).finally(() => database.end())).rowCount ?? 0;
  }

  async function exchange(id: string, body: string, readers: readonly Member[]): Promise<void> {
    await ana.client.conversation(id).send({ text: { body } }).accepted;
    for (const { client } of readers) {
      const timeline = client.conversation(id).timeline();
      const read = (): string => JSON.stringify(timeline.get().rows);
      await waitFor(() => read().includes(body), read);
    }
  }

  async function sendScheduled(): Promise<void> {
    await sql(`update scheduled_items set attempt_at = created_at where state = 'pending'`);
    await ana.user.waitUntilSent();
  }

  before(async () => {
    mkdirSync(join(server.root, 'database'));
    env['PARLEY_POSTGRES_URL'] = formatPostgresUrl(await postgres.start());
    await server.start({ PARLEY_BACKUP_TO: cli.place });
    [ana, bob, cyd] = await Promise.all([connect(), connect(), connect()]);
    const members = [bob.user.userId, cyd.user.userId];
    encrypted = ana.client.encrypted?.createGroup({ name: 'crew', members }).id ?? '';
    await exchange(encrypted, 'before the backup', [bob, cyd]);
    encryptedLater = await ana.user.createGroup(members);
    plain = await ana.user.createGroup(members);
    await ana.user.schedule(plain, 'regretted', Date.now() + DAY_MS);
    await cli.create();

    await sendScheduled();
    const [regretted] = await ana.user.readMessages(plain);
    await ana.user.call(`DELETE /v1/conversations/${plain}/messages/${regretted?.sequence}`);
    await exchange(encryptedLater, 'lost', [bob]);
    await ana.user.call(`PATCH /v1/conversations/${encryptedLater}`, { encryption: 'mls' });
    await exchange(encryptedLater, 'lost too', [bob]);
    const route = `/v1/conversations/${encrypted}/members`;
    await ana.user.call(`DELETE ${route}/${cyd.user.userId}`);
    await ana.user.call(`POST ${route}`, { userIds: [cyd.user.userId] });

    await postgres.stop();
    await ana.user.call(`DELETE ${route}/${bob.user.userId}`);
    await server.kill();
    env['PARLEY_POSTGRES_URL'] = formatPostgresUrl(await postgres.start());
    await server.start({ PARLEY_BACKUP_TO: cli.place });
    const removals = `select from revocations where kind = 'member.removed'`;
    await waitFor(async () => (await sql(removals)) === 2, 'the removal during the outage');
    await server.stop();
    rmSync(server.dataDir, { recursive: true });
    const { code, output } = await cli.run(['restore', cli.place]);
    assert.equal(code, 0, output);
    await server.start();
  });
  after(async () => {
    await Promise.all(clients.map((client) => client.stop()));
    await server.stop();
    await postgres.stop();
    await server.remove();
  });

  it('keep out a member who was removed during a database outage, and stay readable for the others', async () => {
    await assert.rejects(bob.user.readMessages(encrypted), /NOT_A_MEMBER/);
    await exchange(encrypted, 'after the restore', [cyd]);
  });

  it('stay encrypted if they were encrypted after the backup', async () => {
    await exchange(encryptedLater, 'still secret', [bob, cyd]);
    const stored = await bob.user.call(`GET /v1/conversations/${encryptedLater}/messages`);
    assert.match(JSON.stringify(stored), /ciphertext/);
    assert.doesNotMatch(JSON.stringify(stored), /still secret/);
  });

  it('do not get a scheduled message again that was sent and deleted after the backup', async () => {
    await ana.user.schedule(plain, 'later', Date.now() + DAY_MS);
    await sendScheduled();
    assert.deepEqual(await ana.user.readTexts(plain), ['later']);
  });

  it('keep their rules in a recovery whose log lacks the entries that lifted them', async () => {
    const route = `/v1/conversations/${plain}`;
    await ana.user.call(`PATCH ${route}`, { keepMs: DAY_MS, archived: true });
    await ana.user.call(`PATCH ${route}`, { keepMs: 0, archived: false });
    const lifted = `delete from revocations where kind = 'conversation.unrestricted'`;
    await server.stop();
    assert.equal(await sql(lifted), 1);
    const { code, output } = await cli.run(['recover']);
    assert.equal(code, 0, output);
    assert.doesNotMatch(output, /Applied|FAILED/);
  });
});
