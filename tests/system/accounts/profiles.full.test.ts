// @covers services/accounts/identity platform/database
import assert from 'node:assert/strict';
import { mock } from 'node:test';
import { describe, it } from 'mocha';
import { Database } from '../../../platform/database/database.ts';
import { USER_WORDS } from '../../../platform/database/migrations/0002-user-words.ts';
import { SEARCH } from '../../../services/accounts/identity/users/pg-accounts.ts';
import { buildSearchValues } from '../../../services/accounts/identity/profiles/pg-user-words.ts';
import { newUserId } from '../../../services/accounts/identity/new-ids.ts';
import { toCaller } from './identity-fixture.ts';
import { useFreshIdentity, CLIENT_ORIGIN, PASSWORD } from './identity-setup.ts';
import { assertRejected } from './rejection.ts';
import { encryptAccountNames } from '../../../services/upgrades/account-rows.ts';
import { toUuid } from '../../../platform/database/rows.ts';

/** Recreates the words that the schema migration derives from the names of version 0.1.0. */
const INSERT_OLD_WORDS = USER_WORDS.sql.slice(USER_WORDS.sql.indexOf('insert into'));

describe('profiles on PostgreSQL', () => {
  const fixture = useFreshIdentity();

  it('R093 update the keys that are present, clear null keys, and change nothing on a stale If-Match', async () => {
    const { tokens, user } = await fixture.signUp('ann');
    const { identity } = fixture.node;
    const caller = toCaller(tokens);
    const changed = await identity.updateMe(
      caller,
      {
        displayName: 'Ann Ö.',
        pictureUrl: 'https://img.example/ann.png',
        statusText: 'Hi\nthere',
        privacy: { lastSeen: 'none' },
      },
      user.etag,
    );
    assert.equal(changed.displayName, 'Ann Ö.');
    assert.deepEqual(changed.privacy, { reads: 'all', lastSeen: 'none' });
    assert.notEqual(changed.etag, user.etag);
    await assertRejected(
      identity.updateMe(caller, { statusText: 'x' }, user.etag),
      'VERSION_CONFLICT',
    );
    const cleared = await identity.updateMe(caller, { displayName: null, statusText: null });
    assert.equal(cleared.displayName, 'ann');
    assert.equal(cleared.statusText, undefined);
    assert.equal(cleared.pictureUrl, 'https://img.example/ann.png');
    await fixture.signUp('bob');
    await assertRejected(identity.updateMe(caller, { username: 'bob' }), 'USERNAME_TAKEN');
    assert.equal((await identity.updateMe(caller, { username: 'ann2' })).username, 'ann2');
    await assertRejected(identity.updateMe(caller, { pictureUrl: 'javascript:x' }), 'BAD_FIELD');
    await assertRejected(
      identity.updateMe(caller, { privacy: { reads: 'some' } }),
      'UNKNOWN_FIELD',
    );
    await assertRejected(identity.updateMe(caller, { pictureMediaId: 'med_1' }), 'BAD_ID');
  });

  it('keep all concurrent changes to different keys', async () => {
    const { tokens } = await fixture.signUp('ann');
    const caller = toCaller(tokens);
    await Promise.all([
      fixture.node.identity.updateMe(caller, { displayName: 'A' }),
      fixture.node.identity.updateMe(caller, { statusText: 'B' }),
      fixture.node.identity.setStatus(caller, { status: 'busy' }),
    ]);
    const me = await fixture.node.identity.getUser(caller, 'me');
    assert.equal(me.displayName, 'A');
    assert.equal(me.statusText, 'B');
    assert.equal((await fixture.node.identity.getStatus(caller, 'me')).status, 'busy');
  });

  it('hide privacy settings from others, and show last seen as the user allows without ever moving it back', async () => {
    const ann = (await fixture.signUp('ann')).tokens;
    const bob = toCaller((await fixture.signUp('bob')).tokens);
    const { userId, deviceId } = ann;
    await fixture.node.identity.recordLastSeen([
      { userId, deviceId, timeMs: 2_000 },
      { userId, deviceId, timeMs: 9_000 },
      { userId, deviceId, timeMs: 5_000 },
    ]);
    await fixture.node.identity.recordLastSeen([{ userId, deviceId, timeMs: 1_000 }]);
    const seen = await fixture.node.identity.getUser(bob, userId);
    assert.equal(seen.lastSeenTimeMs, 9_000);
    assert.equal(seen.privacy, undefined);
    assert.equal(
      (await fixture.node.identity.listDevices(toCaller(ann)))[0]?.lastSeenTimeMs,
      9_000,
    );
    await fixture.node.identity.updateMe(toCaller(ann), { privacy: { lastSeen: 'none' } });
    assert.equal((await fixture.node.identity.getUser(bob, userId)).lastSeenTimeMs, undefined);
    assert.equal((await fixture.node.identity.getUser(toCaller(ann), 'me')).lastSeenTimeMs, 9_000);
  });

  it('notify gateways of which users hide their reads, starting from the change', async () => {
    const { identity } = fixture.node;
    const ann = toCaller((await fixture.signUp('ann')).tokens);
    const bob = toCaller((await fixture.signUp('bob')).tokens);
    const hiding = (): Promise<unknown> => identity.findHidingReads([ann.userId, bob.userId]);
    assert.deepEqual(await hiding(), []);
    await identity.updateMe(ann, { privacy: { reads: 'none' } });
    await identity.updateMe(ann, { privacy: { lastSeen: 'none' } });
    assert.deepEqual(await hiding(), [ann.userId]);
    await identity.updateMe(ann, { privacy: null });
    assert.deepEqual(await hiding(), []);
    await assertRejected(identity.findHidingReads(Array(501).fill(ann.userId)), 'BAD_FIELD');
  });

  it('are searchable by username or display name word prefix, ignoring case, accents and width', async () => {
    const make = (username: string, displayName: string): Promise<unknown> =>
      fixture.node.identity.signUp({ username, password: PASSWORD, displayName }, CLIENT_ORIGIN);
    await make('joanna', 'Joanna');
    await make('annabel', '');
    await make('x.ann-9', "O'Brien (Crew)");
    await make('bob', 'Ángström Señor');
    await make('ann', '');
    await make('zoe', 'Mary Ann');
    await make('li', '').catch(() => undefined);
    await make('wei_1', '王小明');
    await make('yamada', '山田 サクラ');
    const caller = toCaller((await fixture.signUp('searcher')).tokens);
    const find = async (query: string, pageSize?: number): Promise<string[]> => {
      const request = pageSize === undefined ? { query } : { query, pageSize };
      const users = await fixture.node.identity.searchUsers(caller, request);
      return users.map((user) => user.username);
    };
    const anns = ['ann', 'annabel', 'x.ann-9', 'zoe'];
    assert.deepEqual(await find('ANN'), anns);
    assert.deepEqual(await find('@ann'), anns);
    assert.deepEqual(await find('ａｎｎ', 1), ['ann']);
    assert.deepEqual(await find('angstr'), ['bob']);
    assert.deepEqual(await find('senor'), ['bob']);
    assert.deepEqual(await find('mary a'), ['zoe']);
    assert.deepEqual(await find('brien'), ['x.ann-9']);
    assert.deepEqual(await find('crew'), ['x.ann-9']);
    assert.deepEqual(await find('小明'), ['wei_1']);
    for (const query of ['山田サクラ', '山田さく', 'さくら'])
      assert.deepEqual(await find(query), ['yamada']);
    assert.deepEqual(await find('くさ'), []);
    assert.deepEqual(await find('wei_'), ['wei_1']);
    for (const none of ['_', '%', '%ei', 'w_i', 'oanna']) assert.deepEqual(await find(none), []);
    await assertRejected(fixture.node.identity.searchUsers(caller, { query: 'a\0' }), 'BAD_TEXT');
  });

  it('are all listed by an empty search on a small server, but none on a large one', async () => {
    const many = await fixture.bench.createDatabase();
    const { identity } = await fixture.bench.createNode(many);
    const users = await Promise.all(
      ['cy', 'ann', 'bob'].map((stem) =>
        identity.signUp({ username: `${stem}.x`, password: PASSWORD }, CLIENT_ORIGIN),
      ),
    );
    const caller = toCaller((users[0] ?? assert.fail()).tokens);
    const list = async (pageSize: number): Promise<string[]> =>
      (await identity.searchUsers(caller, { query: ' ', pageSize })).map((user) => user.username);
    assert.deepEqual(
      [await list(50), await list(2)],
      [
        ['ann.x', 'bob.x', 'cy.x'],
        ['ann.x', 'bob.x'],
      ],
    );
    await fixture.bench.query(
      many,
      `insert into users select gen_random_uuid(), 'user' || n, '', 'person', '', 'user' || n, null,
        '', 'online', '', 'all', 'all', now(), now(), null, null, 1 from generate_series(1, 47) as n`,
    );
    assert.equal((await list(50)).length, 50);
    await identity.signUp({ username: 'one.more', password: PASSWORD }, CLIENT_ORIGIN);
    assert.deepEqual([await list(50), await list(2)], [[], []]);
  });

  it('are searchable under a changed name, and hidden from search when suspended', async () => {
    const ann = toCaller((await fixture.signUp('ann')).tokens);
    const bob = toCaller((await fixture.signUp('bob')).tokens);
    const find = async (query: string): Promise<string[]> =>
      (await fixture.node.identity.searchUsers(bob, { query })).map((user) => user.username);
    await fixture.node.identity.updateMe(ann, { displayName: 'Ann Marie' });
    await fixture.node.identity.updateMe(ann, { displayName: 'Marie Curie', statusText: 'x' });
    assert.deepEqual([await find('marie'), await find('curie')], [['ann'], ['ann']]);
    await fixture.node.identity.updateMe(ann, { displayName: 'Curie', username: 'skl' });
    const now = [await find('marie'), await find('curie'), await find('ann'), await find('sk')];
    assert.deepEqual(now, [[], ['skl'], [], ['skl']]);
    await fixture.bench.query(
      fixture.target,
      `update users set suspended_at = now() where user_id = '${toUuid('usr', ann.userId)}'`,
    );
    assert.deepEqual(await find('curie'), []);
    await fixture.signUp('sklodowska');
    const findAll = async (query: string): Promise<string[]> =>
      (await fixture.node.identity.searchUsers(bob, { query, includeDisabled: true })).map(
        (user) => user.username,
      );
    assert.deepEqual(await findAll('sk'), ['sklodowska', 'skl']);
    assert.deepEqual(await findAll('skl'), ['skl', 'sklodowska']);
    assert.ok(!(await findAll('')).includes('skl'));
  });

  it('are found however their names are typed', async () => {
    const make = (username: string, displayName: string): Promise<unknown> =>
      fixture.node.identity.signUp({ username, password: PASSWORD, displayName }, CLIENT_ORIGIN);
    await make('per1', 'Kadir Yıldız');
    await make('per2', 'Łukasz Groß');
    await make('per3', 'Søren Đorđević');
    await make('per4', 'Sean O’Malley');
    await make('per5', "Eve O'Malley");
    await make('per6', 'Jean-Luc Ruiz');
    await make('per7', 'मीरा');
    await make('per8', 'मोरे');
    const caller = toCaller((await fixture.signUp('searcher')).tokens);
    for (const [query, ...found] of [
      ['yildiz', 'per1'],
      ['lukasz', 'per2'],
      ['gross', 'per2'],
      ['soren', 'per3'],
      ['dordevic', 'per3'],
      ["o'malley", 'per4', 'per5'],
      ['O’Malley', 'per4', 'per5'],
      ['malley', 'per4', 'per5'],
      ['malley eve', 'per5'],
      ['jean luc', 'per6'],
      ['jean  luc', 'per6'],
      ['Ruiz, Jean', 'per6'],
      ['ruiz luc', 'per6'],
      ['मीरा', 'per7'],
      ['malley ruiz'],
    ]) {
      const users = await fixture.node.identity.searchUsers(caller, { query: query ?? '' });
      assert.deepEqual(
        users.map((user) => user.username),
        found,
        query,
      );
    }
  });

  it('are looked up in several spellings at once, with a bounded number of connections', async () => {
    const request = { username: 'abd', password: PASSWORD, displayName: 'محمد أحمد عبدربه حربي' };
    const { identity } = fixture.node;
    const caller = toCaller((await identity.signUp(request, CLIENT_ORIGIN)).tokens);
    const query = Reflect.get(Database.prototype, 'query');
    const rounds: number[] = [];
    let running = 0;
    const spy = mock.method(
      Database.prototype,
      'query',
      function (this: Database, ...args: Parameters<Database['query']>) {
        if (args[0] !== SEARCH) return query.apply(this, args);
        rounds.push(running++ === 0 ? 1 : (rounds.pop() ?? 0) + 1);
        return query.apply(this, args).finally(() => running--);
      },
    );
    const found = await identity
      .searchUsers(caller, { query: 'محمد احمد عبد ربه الحربي' })
      .finally(() => spy.mock.restore());
    assert.deepEqual(rounds, [1, 3, 3, 3, 3, 3]);
    assert.deepEqual(
      found.map((user) => user.username),
      ['abd'],
    );
  });

  it('accept names of any length and script at sign-up', async () => {
    for (const [i, character] of [
      '\ufdfa',
      '\u337f',
      '\u{2a6d6}',
      'é',
      '\u{1f98a}',
      '-a',
    ].entries()) {
      const displayName = character
        .repeat(100)
        .slice(0, 100 * character.length)
        .slice(0, 100);
      const request = { username: `long${i}`, password: PASSWORD, displayName };
      assert.equal(
        (await fixture.node.identity.signUp(request, CLIENT_ORIGIN)).user.displayName,
        displayName,
      );
    }
  });

  it('are searched with index range scans, regardless of the number of users', async () => {
    const many = await fixture.bench.createDatabase();
    const { identity } = await fixture.bench.createNode(many);
    await fixture.bench.query(
      many,
      `insert into users select gen_random_uuid(), 'user' || n, '', 'person', 'Person ' || n,
          'user' || n || ' person ' || n, null, '', 'online', '', 'all', 'all', now(), now(),
          null, null, 1 from generate_series(1, 2000) as n`,
    );
    await fixture.bench.query(many, `${INSERT_OLD_WORDS}; analyze users; analyze user_words`);
    const values = [...buildSearchValues('person 4', 50), false].map((value) =>
      Array.isArray(value) ? `array['${value.join("','")}']` : `'${String(value)}'`,
    );
    const text = values.reduce((sql, value, i) => sql.replaceAll(`$${i + 1}`, value), SEARCH.text);
    // With so few users, the planner prefers a sequential scan, so disable those. A query without a usable index would
    // still fall back to a sequential scan.
    await fixture.bench.query(many, `alter database ${many.database} set enable_seqscan = off`);
    const plan = JSON.stringify(await fixture.bench.query(many, `explain ${text}`));
    for (const index of [
      'users_username_bytes',
      'user_words_word',
      'user_words_pkey',
      'users_pkey',
    ])
      assert.match(plan, new RegExp(index));
    assert.doesNotMatch(plan, /Seq Scan/);
    const request = { username: 'searcher', password: PASSWORD };
    const caller = toCaller((await identity.signUp(request, CLIENT_ORIGIN)).tokens);
    for (const query of ['PERSON 40', '40 person']) {
      const found = await identity.searchUsers(caller, { query });
      assert.deepEqual(
        found.map((user) => user.username),
        ['user40', ...Array.from({ length: 10 }, (_, i) => `user40${i}`)],
      );
    }
  });

  it('are searchable for migrated accounts as for new ones', async () => {
    const old = await fixture.bench.createDatabase();
    const { identity, stores } = await fixture.bench.createNode(old);
    const { tokens } = await identity.signUp(
      { username: 'searcher', password: PASSWORD },
      CLIENT_ORIGIN,
    );
    await fixture.bench.query(
      old,
      `insert into users select gen_random_uuid(), 'old' || n, '', 'person', name,
          'old' || n || ' ' || lower(name), null, '', 'online', '', 'all', 'all', now(), now(), null, null, 1
        from generate_series(1, 120) as n,
          lateral (select case when n = 1 then '王小明 O''Neill' else 'Łukasz ' || n end as name) as given`,
    );
    await fixture.bench.query(old, INSERT_OLD_WORDS);
    const find = async (query: string): Promise<number> =>
      (await identity.searchUsers(toCaller(tokens), { query })).length;
    assert.deepEqual(
      [await find('小明'), await find('oneill'), await find('lukasz 120')],
      [1, 0, 0],
    );
    await encryptAccountNames(stores, new AbortController().signal);
    assert.deepEqual(
      [await find('小明'), await find('oneill'), await find('lukasz 120')],
      [1, 1, 1],
    );
  });

  it('R126 store the status with the account, and show invisible users as offline', async () => {
    const ann = toCaller((await fixture.signUp('ann')).tokens);
    const bob = toCaller((await fixture.signUp('bob')).tokens);
    await fixture.node.identity.setStatus(ann, { status: 'away', statusText: 'lunch' });
    const seen = await fixture.node.identity.getStatus(bob, ann.userId);
    assert.deepEqual(seen, { userId: ann.userId, status: 'away', statusText: 'lunch' });
    await fixture.node.identity.setStatus(ann, { status: 'invisible' });
    assert.equal((await fixture.node.identity.getStatus(bob, ann.userId)).status, 'offline');
    assert.equal((await fixture.node.identity.getStatus(ann, 'me')).status, 'invisible');
    await assertRejected(fixture.node.identity.setStatus(ann, { status: 'gone' }), 'UNKNOWN_FIELD');
  });

  it('are fetched by id, 200 at a time, omitting unknown users', async () => {
    const { tokens } = await fixture.signUp('ann');
    const caller = toCaller(tokens);
    const unknownUser = newUserId(1);
    const users = await fixture.node.identity.getUsers(caller, [
      tokens.userId,
      unknownUser,
      tokens.userId,
    ]);
    assert.deepEqual(
      users.map((user) => user.userId),
      [tokens.userId],
    );
    await assertRejected(
      fixture.node.identity.getUsers(caller, Array(201).fill(unknownUser)),
      'BAD_FIELD',
    );
    await assertRejected(fixture.node.identity.getUsers(caller, ['usr_1']), 'BAD_ID');
    await assertRejected(fixture.node.identity.getUser(caller, unknownUser), 'USER_UNKNOWN');
    assert.deepEqual(await fixture.node.identity.findUnknownUsers([tokens.userId, unknownUser]), [
      unknownUser,
    ]);
    assert.deepEqual(await fixture.node.identity.findUnknownUsers([tokens.userId]), []);
  });
});
