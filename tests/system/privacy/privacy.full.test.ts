// @gate
// @no-rerun
/** Tests account erasure, message retention and legal holds on a real server. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import pg from 'pg';
import { decodeId, encodeUuid } from '../../../core/ids.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { findRunningPostgres } from '../../../platform/postgres/embedded-postgres.ts';
import { openArchive } from '../../../services/import-export/formats/archive.ts';
import { readText } from '../../../platform/system/file-text.ts';
import { CLEAN_ENV } from '../../harness/clean-env.ts';
import type { Json } from '../../harness/users/media-client.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';
import { PARLEY, runParley } from '../../harness/cli.ts';

const PASSWORD = 'correct horse battery';
const ERASED_MS = 8_000;

function toUuid(id: string): string {
  return encodeUuid(decodeId('cnv', id) ?? assert.fail(id));
}

/** The server is running, so a listed file may be gone by the time it is read. */
function tryReadFile(path: string): Buffer {
  try {
    return readFileSync(path);
  } catch (thrown) {
    if ((thrown as NodeJS.ErrnoException).code !== 'ENOENT') throw thrown;
    return Buffer.alloc(0);
  }
}

interface TestUser {
  readonly token: string;
  readonly userId: string;
}

describe('privacy', () => {
  const server = new ServerUnderTest({
    program: [PARLEY, 'start'],
    env: { PARLEY_ERASED_MS: String(ERASED_MS), PARLEY_FLUSH_INTERVAL_MS: '1000' },
  });
  before(() => server.start());
  after(() => server.remove());

  /** Returns the response, or the error reason. */
  async function call(line: string, { token }: { token?: string }, body?: object): Promise<Json> {
    const [method = '', path = ''] = line.split(' ');
    const headers = { 'content-type': 'application/json', authorization: `Bearer ${token}` };
    const response = await fetch(server.url + path, {
      ...{ method, headers },
      ...(body && { body: JSON.stringify(body) }),
    });
    const text = await response.text();
    return text === '' ? {} : (JSON.parse(text) as Json);
  }

  async function signUp(username: string): Promise<TestUser> {
    const answer = await call('POST /v1/auth/signup', {}, { username, password: PASSWORD });
    const tokens = (answer['tokens'] ?? {}) as { accessToken?: string; userId?: string };
    assert.ok(tokens.accessToken !== undefined && tokens.userId, JSON.stringify(answer));
    return { token: tokens.accessToken, userId: tokens.userId };
  }

  async function sendText(from: TestUser, to: string, body: string): Promise<Json> {
    const path = `/v1/conversations/${encodeURIComponent(to)}/messages`;
    return call(`POST ${path}`, from, { body: { message: { text: { body } } } });
  }

  async function textsIn(reader: TestUser, id: string): Promise<readonly unknown[]> {
    const { messages = [] } = await call(`GET /v1/conversations/${id}/messages`, reader);
    return (messages as Json[]).flatMap(({ content, deleted }) => {
      const { message } = (content ?? {}) as { message?: { text?: { body?: string } } };
      return deleted === true ? 'deleted' : (message?.text?.body ?? []);
    });
  }

  async function parley(...args: readonly string[]): Promise<{ out: string; output: string }> {
    const env = { ...CLEAN_ENV, ...server.settings };
    return runParley(args, { env });
  }

  async function sql(text: string): Promise<Record<string, unknown>[]> {
    const connection = findRunningPostgres(server.dataDir);
    assert.ok(connection !== undefined);
    const client = new pg.Client({ ...connection, password: connection.password.reveal() });
    await client.connect();
    try {
      return (await client.query<Record<string, unknown>>(text)).rows;
    } finally {
      await client.end();
    }
  }

  /** Returns the names of the files that contain these bytes. */
  function filesWith(bytes: Buffer): readonly string[] {
    const entries = readdirSync(server.dataDir, { recursive: true, withFileTypes: true });
    return entries
      .filter((entry) => entry.isFile())
      .map((entry) => join(entry.parentPath, entry.name))
      .filter((path) => tryReadFile(path).includes(bytes));
  }

  it('hides a deleted account from everyone immediately, and later removes it from the account files', async () => {
    const [ana, bob, cem] = [await signUp('ana'), await signUp('bob'), await signUp('cem')];
    const push = { provider: 'fcm', token: 'the-push-token-of-ana', preview: 'full' };
    const { devices } = await call('GET /v1/devices', ana);
    const [device] = devices as Json[];
    await call(`PATCH /v1/devices/${String(device?.['deviceId'])}`, ana, { push });
    const group = await call('POST /v1/conversations', ana, {
      requestId: crypto.randomUUID(),
      name: 'crew',
      members: [bob.userId, cem.userId],
    });
    const groupId = String(group['conversationId']);
    await sendText(ana, groupId, 'from ana');
    await sendText(bob, groupId, 'from bob');
    const direct = String(
      (await sendText(ana, `direct:${bob.userId}`, 'hi bob'))['conversationId'],
    );
    await sendText(bob, direct, 'hi ana');

    const notes = String(
      (await sendText(ana, `direct:${ana.userId}`, 'the code is 4711'))['conversationId'],
    );
    const indexed = (): Promise<readonly object[]> =>
      sql(`select 1 from parley_search.filters where conversation_id = '${toUuid(notes)}'`);
    await waitFor(async () => (await indexed()).length === 1, 'notes are in the index');

    const [row] = await sql(
      "select sealed, password_hash from users where password_hash <> '' order by user_id limit 1",
    );
    const [registered] = await sql('select push_sealed from devices where push_sealed is not null');
    const traces = [
      row?.['sealed'] as Buffer,
      Buffer.from(String(row?.['password_hash'])),
      registered?.['push_sealed'] as Buffer,
    ];
    // PostgreSQL's WAL may hold these bytes in compressed form.
    await sql('checkpoint');
    for (const bytes of traces)
      assert.ok(filesWith(bytes).length > 0, 'the search finds what is there');

    const remove = (password: string): Promise<Json> =>
      call('DELETE /v1/users/me', ana, { password, messages: 'delete' });
    assert.equal((await remove('wrong'))['reason'], 'LOGIN_FAILED');
    assert.deepEqual(await remove(PASSWORD), {});
    await waitFor(
      async () => (await call('GET /v1/users/me', ana))['reason'] !== undefined,
      'tokens end',
    );
    const login = { username: 'ana', password: PASSWORD };
    assert.equal((await call('POST /v1/auth/login', {}, login))['reason'], 'LOGIN_FAILED');
    assert.equal((await call('POST /v1/auth/signup', {}, login))['reason'], 'USERNAME_TAKEN');
    const seen = await call(`GET /v1/users/${ana.userId}`, bob);
    assert.deepEqual(
      [seen['kind'], seen['displayName'], seen['username'] ?? ''],
      ['deleted', 'Deleted user', ''],
    );

    await waitFor(
      async () => (await textsIn(bob, groupId)).join() === 'deleted,from bob',
      'messages go',
    );
    await waitFor(async () => (await indexed()).length === 0, 'nothing of the notes is indexed');
    const taken: string[] = [];
    const isClosed = async (): Promise<boolean> => {
      const { reason } = await sendText(bob, direct, 'still there?');
      if (reason === undefined) taken.push('still there?');
      return reason === 'CONVERSATION_CLOSED';
    };
    await waitFor(isClosed, 'the direct closes');
    assert.deepEqual(await textsIn(bob, direct), ['deleted', 'hi ana', ...taken]);
    const members = async (): Promise<Json[]> =>
      (await call(`GET /v1/conversations/${groupId}/members`, bob))['members'] as Json[];
    // The user only leaves a group after their messages have been deleted, and this group may be processed last.
    await waitFor(async () => (await members()).length < 3, 'the group is left');
    const roles = (await members()).map(({ userId, role }) => [userId, role]);
    assert.deepEqual(new Map(roles as [string, string][]).get(bob.userId), 'owner');
    assert.equal(roles.length, 2);

    await waitFor(
      async () => (await parley('user', 'erased', ana.userId)).out.includes('tables rewritten'),
      'traces go',
    );
    for (const bytes of traces) assert.deepEqual(filesWith(bytes), []);
    const { out } = await parley('user', 'erased', ana.userId);
    for (const what of ['messages', 'conversations left', 'profile and password', 'devices'])
      assert.match(out, new RegExp(what), out);
    await signUp('ana');
  });

  it('retains deleted data and an erased account until a hold ends', async () => {
    const [dan, eva] = [await signUp('dan'), await signUp('eva')];
    const sent = await sendText(dan, `direct:${eva.userId}`, 'burn the papers');
    const conversationId = String(sent['conversationId']);
    await parley('hold', 'add', 'dan', '--reason', 'case 12');
    await waitFor(
      async () => (await parley('hold', 'list')).out.includes(' active '),
      'the hold is on',
    );
    await call(
      `DELETE /v1/conversations/${conversationId}/messages/${String(sent['sequence'])}`,
      dan,
    );
    assert.deepEqual(await textsIn(eva, conversationId), ['deleted']);
    const path = join(server.root, 'held.zip');
    let users: string | undefined;
    const held = async (): Promise<string> => {
      const { output } = await parley('export', '--user', dan.userId, '--held', '--output', path);
      const archive = await openArchive(path, () => undefined);
      const name = `held/${conversationId}.ndjson`;
      const found = archive.files.has(name) ? await readText(await archive.open(name)) : '';
      users = await readText(await archive.open('people.jsonl'));
      archive.close();
      return found ?? output;
    };
    await waitFor(async () => (await held()).includes('burn the papers'), 'it is exported');
    const eraseResult = await parley('user', 'erase', 'dan');
    assert.match(eraseResult.output, /add --yes/);
    await parley('user', 'erase', 'dan', '--yes', '--messages');
    await call('DELETE /v1/users/me', eva, { password: PASSWORD, messages: 'keep' });
    await waitFor(
      async () =>
        (
          await sql(
            `select 1 from devices where user_id = '${encodeUuid(decodeId('usr', eva.userId) ?? assert.fail())}'`,
          )
        ).length === 0,
      'the account of the other member is erased',
    );
    await waitFor(
      async () => /state +held/.test((await parley('user', 'erased', dan.userId)).out),
      'it waits for the end of the hold',
    );
    assert.match(await held(), /burn the papers/);
    for (const name of ['dan', 'eva'])
      assert.match(users ?? '', new RegExp(`"username":"${name}"`));
    await parley('hold', 'remove', dan.userId);
    assert.match((await parley('hold', 'list')).output, /No holds found/);
  });

  it('lets an operator set the retention period of a single conversation', async () => {
    const [fay, gus] = [await signUp('fay'), await signUp('gus')];
    const conversationId = String(
      (await sendText(fay, `direct:${gus.userId}`, 'hello'))['conversationId'],
    );
    const kept = await parley('conversation', 'keep', conversationId, '24h');
    assert.match(kept.output, /Older messages in this conversation will be deleted within an hour/);
    const seen = await call(`GET /v1/conversations/${conversationId}`, gus);
    assert.deepEqual([seen['keepMs'], seen['keptByOperator']], [86_400_000, true]);
    assert.match(
      (await parley('conversation', 'keep', conversationId, 'soon')).output,
      /h, d, w or y/,
    );
  });

  it('discards and counts unshared files on erasure, and leaves no file name on disk', async () => {
    const [fay, gus] = [await signUp('fay2'), await signUp('gus2')];
    const upload = async (name: string): Promise<string> => {
      const body = new FormData();
      body.set('file', new Blob(['contents'], { type: 'text/plain' }), name);
      const headers = { authorization: `Bearer ${fay.token}` };
      const response = await fetch(`${server.url}/upload`, { method: 'POST', headers, body });
      return String(((await response.json()) as Json)['media_id']);
    };
    const send = async (to: TestUser, mediaId: string): Promise<void> => {
      const body = { message: { attachments: [{ mediaId }] } };
      const sent = await call(`POST /v1/conversations/direct:${to.userId}/messages`, fay, { body });
      assert.equal(sent['sequence'], 1, JSON.stringify(sent));
    };
    const unsent = await upload('unsent-diagnosis.txt');
    const [note, shared] = [await upload('note.txt'), await upload('shared.txt')];
    await send(fay, note);
    await send(gus, shared);
    await sql('checkpoint');
    assert.deepEqual(filesWith(Buffer.from('unsent-diagnosis')), []);

    await call('DELETE /v1/users/me', fay, { password: PASSWORD, messages: 'keep' });
    const kept = async (): Promise<readonly string[]> => {
      const rows = await sql("select media_id from media where state <> 'gone'");
      const uuids = rows.map((row) => row['media_id']);
      return [unsent, note, shared].filter((id) =>
        uuids.includes(encodeUuid(decodeId('med', id) ?? assert.fail(id))),
      );
    };
    await waitFor(async () => (await kept()).length < 3, 'files are discarded');
    assert.deepEqual(await kept(), [shared]);
    assert.equal((await call(`GET /v1/media/${shared}`, gus))['name'], 'shared.txt');
    assert.match((await parley('user', 'erased', fay.userId)).out, /\b2 +files|files +2\b/);
  });

  it('allows an export link to be used once, and expires it with its session', async () => {
    const hal = await signUp('hal');
    const logIn = async (): Promise<TestUser> => {
      const login = { username: 'hal', password: PASSWORD };
      const { tokens } = await call('POST /v1/auth/login', {}, login);
      return { ...hal, token: String((tokens as Json)['accessToken']) };
    };
    const createExportLink = async (user: TestUser): Promise<string> =>
      server.url + String((await call('POST /v1/export', user))['url']);
    const fetchStatus = async (link: string): Promise<number> => {
      const response = await fetch(link);
      await response.arrayBuffer();
      return response.status;
    };
    const link = await createExportLink(hal);
    assert.deepEqual([await fetchStatus(link), await fetchStatus(link)], [200, 401]);
    assert.equal(await fetchStatus(await createExportLink(hal)), 200);

    const owner = await logIn();
    const [stolen, own] = [await createExportLink(hal), await createExportLink(owner)];
    await call('DELETE /v1/auth/sessions/current', hal);
    assert.equal(await fetchStatus(stolen), 401);
    await parley('user', 'disable', 'hal');
    assert.equal(await fetchStatus(own), 401);
  });

  it('resumes an erasure after a kill without waiting for its lease', async () => {
    const ivy = await signUp('ivy');
    const own = `erasures where user_id = '${encodeUuid(decodeId('usr', ivy.userId) ?? assert.fail())}'`;
    const has = async (condition: string): Promise<boolean> =>
      (await sql(`select from ${own} and ${condition}`)).length > 0;
    // The erasure cannot finish its first stage until PostgreSQL restarts.
    await sql(`create function stall() returns trigger language plpgsql as $$ begin
        perform pg_sleep(600) where pg_postmaster_start_time() < '${new Date().toISOString()}'; return new; end $$;
      create trigger stall before update of stage on erasures for each row
        when (old.stage = 'chats') execute function stall()`);
    await call('DELETE /v1/users/me', ivy, { password: PASSWORD, messages: 'delete' });
    await waitFor(() => has(`due_at > now() + interval '4 minutes'`), 'the lease');
    await server.killAll();
    await server.start();
    await waitFor(() => has(`stage <> 'chats'`), 'the erasure to resume');
    await sql('drop function stall cascade');
  });
});
