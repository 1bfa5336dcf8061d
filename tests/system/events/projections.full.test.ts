// @covers services/indexes/projections
/** Tests that a real server populates the PostgreSQL tables and that they match the plain API. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { after, before, describe, it } from 'mocha';
import pg from 'pg';
import { call } from '../../harness/users/accounts.ts';
import { decodeId, encodeUuid, type IdPrefix } from '../../../core/ids.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { truncate } from '../../../core/portable/text/text-cleanup.ts';
import { findRunningPostgres } from '../../../platform/postgres/embedded-postgres.ts';
import { previewSql } from '../../../services/indexes/projections/table-definitions.ts';
import { CLEAN_ENV } from '../../harness/clean-env.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

type Json = Readonly<Record<string, unknown>>;

const CLI = fileURLToPath(new URL('../../../tools/parley.ts', import.meta.url));

function toUuid(id: unknown): string {
  const text = String(id);
  const raw = decodeId(text.slice(0, 3) as IdPrefix, text);
  return raw === undefined ? assert.fail(text) : encodeUuid(raw);
}

describe('tables in PostgreSQL (R150-R160)', () => {
  const server = new ServerUnderTest({ env: { PARLEY_PROJECTIONS: 'on' } });
  const people: Record<string, { token: string; userId: string }> = {};
  let direct = '';
  let group = '';

  async function request(who: string, what: string, body?: Json): Promise<Json> {
    const [verb = '', path = ''] = what.split(' ');
    const token = people[who]?.token;
    const answer = await call(server.url, verb, path, {
      ...(body === undefined ? {} : { body }),
      ...(token === undefined ? {} : { token }),
    });
    assert.ok(answer.status < 300, `${what}: ${JSON.stringify(answer.body)}`);
    return answer.body;
  }

  async function sql(text: string, values: unknown[] = []): Promise<Json[]> {
    const connection =
      findRunningPostgres(server.dataDir) ?? assert.fail('PostgreSQL does not run');
    const client = new pg.Client({ ...connection, password: connection.password.reveal() });
    await client.connect();
    try {
      return (await client.query<Json>(text, values)).rows;
    } finally {
      await client.end();
    }
  }

  const contents = async (chat: string): Promise<unknown[]> =>
    (
      await sql(
        'select content, status from parley_tables.messages where chat_id = $1 order by sequence',
        [toUuid(chat)],
      )
    ).map(({ content, status }) => `${String(content)} ${String(status)}`);

  const shows = (chat: string, ...wanted: string[]): Promise<boolean> =>
    waitFor(
      async () => {
        const found = await contents(chat).catch(() => []);
        return JSON.stringify(found) === JSON.stringify(wanted);
      },
      `the table to show ${wanted.join(', ')}`,
      // Long enough for PostgreSQL to recover after being killed.
      { timeoutMs: 60_000 },
    );

  const parley = (...args: string[]): { status: number | null; out: string; output: string } => {
    const env = { ...CLEAN_ENV, PARLEY_DATA_DIR: server.dataDir };
    const ran = spawnSync(process.execPath, [CLI, 'projections', ...args], {
      encoding: 'utf8',
      env,
    });
    return { status: ran.status, out: ran.stdout, output: ran.stderr };
  };

  before(async () => {
    await server.start();
    for (const username of ['ana', 'bob', 'cyd']) {
      const made = await request('', 'POST /signup', {
        username,
        password: 'correct horse battery',
      });
      people[username] = { token: String(made['access_token']), userId: String(made['user_id']) };
    }
  });
  after(() => server.remove());

  it('reflect the current state of messages: edited, deleted, delivered and read', async () => {
    for (const content of ['one', 'two', 'three']) {
      const sent = await request('ana', 'POST /messages', {
        receiver_id: people['bob']?.userId,
        content,
      });
      direct = String(sent['conversation_id']);
    }
    await shows(direct, 'one sent', 'two sent', 'three sent');
    const path = `/v1/conversations/${direct}/messages`;
    await request('ana', `PATCH ${path}/1`, { message: { text: { body: 'first' } } });
    await request('ana', `DELETE ${path}/2`);
    const { ack } = await request('bob', 'GET /get-messages?limit=1');
    await request('bob', `GET /get-messages?ack=${String(ack)}`);
    await shows(direct, 'first delivered', 'three sent');
    const { epoch, head } = await request('bob', `GET /v1/conversations/${direct}`);
    const read = [{ conversationId: direct, epoch, sequence: head }];
    await request('bob', 'POST /v1/receipts', { read });
    await shows(direct, 'first read', 'three read');
  });

  it('match the plain API in every column', async () => {
    const [shown] = (await request('ana', `GET /messages?conversation_id=${direct}`))[
      'messages'
    ] as Json[];
    const [row] = await sql('select * from parley_tables.messages where message_id = $1', [
      toUuid(shown?.['message_id']),
    ]);
    assert.deepEqual(Object.keys(row ?? {}).sort(), Object.keys(shown ?? {}).sort());
    for (const [name, value] of Object.entries(shown ?? {})) {
      const stored = row?.[name];
      if (name === 'sequence') assert.equal(Number(stored), value);
      else if (stored instanceof Date) assert.equal(stored.toISOString(), value, name);
      else if (/^(usr|cnv|msg)_/.test(String(value))) assert.equal(stored, toUuid(value), name);
      else assert.equal(stored, value, name);
    }
    const users = await sql('select * from parley_tables.users order by username');
    const [user] = (await request('bob', 'GET /users?username=ana'))['users'] as Json[];
    assert.deepEqual(Object.keys(users[0] ?? {}), Object.keys(user ?? {}));
    assert.deepEqual(
      users.map(({ username, password_hash: hash }) => [username, hash]),
      [
        ['ana', null],
        ['bob', null],
        ['cyd', null],
      ],
    );
  });

  it('do not cut a preview inside a grapheme cluster', async () => {
    const clusters = ['👩‍👩‍👧', '👍🏽', '🇩🇪', 'e\u0301', '1️⃣', 'कि', 'a'];
    const texts = clusters.flatMap((cluster) =>
      [155, 156, 157, 158, 159, 160].map(
        (length) => `\n${'x'.repeat(length - 1)}${cluster.repeat(3)}`,
      ),
    );
    const rows = await sql(
      `select ${previewSql('text')} as preview from unnest($1::text[]) as text`,
      [texts],
    );
    assert.deepEqual(
      rows.map(({ preview }) => preview),
      texts.map((text) => truncate(text, 160)),
    );
  });

  it('update groups, members and each user’s conversations as users join and leave', async () => {
    const body = { group_name: 'Crew', member_ids: [people['bob']?.userId] };
    const made = await request('ana', 'POST /create-group', body);
    group = String(made['group_id']);
    await request('ana', 'POST /messages', { group_id: group, content: 'ahoy' });
    const cyd = { group_id: group, user_id: people['cyd']?.userId };
    await request('ana', 'POST /add-member', { ...cyd, role: 'admin' });
    const members = async (): Promise<string> =>
      JSON.stringify(
        await sql(
          `select username, role from parley_tables.group_members join parley_tables.users using (user_id)
           where group_id = $1 order by username`,
          [toUuid(group)],
        ),
      );
    const wanted = [
      { username: 'ana', role: 'owner' },
      { username: 'bob', role: 'member' },
      { username: 'cyd', role: 'admin' },
    ];
    await waitFor(async () => (await members()) === JSON.stringify(wanted), 'three members');
    const lists = await sql(
      `select username, last_message_preview as last from parley_tables.user_conversations
       join parley_tables.users using (user_id) where conversation_id = $1 order by username`,
      [toUuid(group)],
    );
    // A member who joined later only sees messages from that point on.
    assert.deepEqual(
      lists.map(({ last }) => last),
      ['ahoy', 'ahoy', null],
    );
    const [row] = await sql('select * from parley_tables.groups');
    assert.deepEqual(Object.keys(row ?? {}), Object.keys(made));
    assert.equal(row?.['creator_id'], toUuid(people['ana']?.userId));
    const types = await sql('select type from parley_tables.chats order by type');
    assert.deepEqual(types, [{ type: '1:1' }, { type: 'group' }]);
    await request('ana', 'POST /remove-member', cyd);
    await waitFor(
      async () => (await members()) === JSON.stringify(wanted.slice(0, 2)),
      'the member who left to go',
    );
  });

  it('show no members for a group after its last member leaves', async () => {
    const alone = await request('cyd', 'POST /create-group', { group_name: 'Alone' });
    const own = { group_id: alone['group_id'], user_id: people['cyd']?.userId };
    const members = async (): Promise<number> => {
      const all = 'select * from parley_tables.group_members where group_id = $1';
      return (await sql(all, [toUuid(own.group_id)])).length;
    };
    await waitFor(async () => (await members()) === 1, 'the group');
    await request('cyd', 'POST /remove-member', own);
    await waitFor(async () => (await members()) === 0, 'nobody in it');
  });

  it('catch up after a PostgreSQL outage, during which chat keeps working', async () => {
    const postmaster = server.readPostmasterPid() ?? assert.fail('PostgreSQL does not run');
    process.kill(postmaster, 'SIGKILL');
    await request('ana', 'POST /messages', { group_id: group, content: 'still here' });
    await shows(group, 'ahoy sent', 'still here sent');
    await server.kill();
    await server.start();
    await request('bob', 'POST /messages', { group_id: group, content: 'me too' });
    await shows(group, 'ahoy sent', 'still here sent', 'me too sent');
  });

  it('are repaired by a rebuild after tampering, and serve the old rows in the meantime', async () => {
    const before = await sql('select current from parley_tables.projection');
    const generation = Number(before[0]?.['current']);
    await sql(`delete from parley_tables.messages_${generation} where content = 'ahoy'`);
    assert.deepEqual(await contents(group), ['still here sent', 'me too sent']);
    await sql('create role analyst; grant select on parley_tables.messages to analyst');
    const begun = parley('rebuild');
    assert.equal(begun.status, 0, begun.output);
    await waitFor(async () => {
      const found = await contents(group);
      assert.ok(found.length >= 2, 'the old rows stay until the new ones are whole');
      return found.length === 3;
    }, 'the new rows');
    assert.match(parley('status').out, /^complete as of /);
    const old = await sql(`select to_regclass('parley_tables.messages_${generation}') as name`);
    assert.deepEqual(old, [{ name: null }]);
    const [may] = await sql(
      `select has_table_privilege('analyst', 'parley_tables.messages', 'select') as may`,
    );
    assert.equal(may?.['may'], true);
  });
});
