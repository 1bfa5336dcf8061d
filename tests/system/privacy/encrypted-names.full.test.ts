// @covers services/accounts/identity platform/database
/** Tests that names, contacts and device names are encrypted at rest in PostgreSQL but are still searchable (R115). */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { mock } from 'node:test';
import { describe, it } from 'mocha';
import type { PgStores } from '../../../services/accounts/identity/pg-stores.ts';
import type { UserPage } from '../../../services/accounts/identity/users/pg-administration.ts';
import type { Caller } from '../../../services/accounts/identity/contract.ts';
import type { Identity } from '../../../services/accounts/identity/identity.ts';
import { useFreshIdentity, CLIENT_ORIGIN, PASSWORD } from '../accounts/identity-setup.ts';
import { toCaller } from '../accounts/identity-fixture.ts';
import { captureRejection, assertRejected } from '../accounts/rejection.ts';
import { encryptAccountNames } from '../../../services/upgrades/account-rows.ts';
import { foldText } from '../../../core/portable/search/name-search.ts';
import { USER_WORDS } from '../../../platform/database/migrations/0002-user-words.ts';
import {
  NAME_COLUMNS,
  readDeviceNames,
  readNames,
} from '../../../services/accounts/identity/users/name-columns.ts';

/** The names used by the two users below. They must not appear in PostgreSQL in any letter case or encoding. */
const SECRETS = ['marisol', 'quetzal', 'fjordtelefon', 'vandaag vrij'];

describe('names in PostgreSQL', () => {
  const fixture = useFreshIdentity();

  interface Deployment {
    readonly identity: Identity;
    readonly stores: PgStores;
    readonly sql: (text: string) => Promise<Record<string, unknown>[]>;
    /** Returns the secrets that an attacker would find in stolen database files. */
    readonly found: () => Promise<string[]>;
  }

  async function createDeployment(): Promise<Deployment> {
    const target = await fixture.bench.createDatabase();
    const { identity, stores } = await fixture.bench.createNode(target);
    const sql: Deployment['sql'] = (text) => fixture.bench.query(target, text);
    const found = async (): Promise<string[]> => {
      await sql('checkpoint');
      const tables = ['users', 'user_words', 'devices', 'contacts', 'reports'];
      const files = await sql(
        `select pg_relation_filepath(c.oid) as path, pg_relation_size(c.oid) as bytes from pg_class c
          join pg_index i on i.indexrelid = c.oid or i.indrelid = c.oid
          where i.indrelid = any(array['${tables.join("','")}']::regclass[])`,
      );
      const texts = files
        .filter(({ bytes }) => Number(bytes) > 0)
        .map(({ path }) => readFileSync(join(fixture.bench.dataDir, 'postgres', String(path))))
        .map((bytes) => bytes.toString('latin1').toLowerCase());
      assert.ok(texts.length > 3);
      return SECRETS.filter((secret) => texts.some((text) => text.includes(secret)));
    };
    return { identity, stores, sql, found };
  }

  /** Rewrites every account and device in the format of version 0.1.0. */
  async function storeAsPlaintext({
    stores,
    sql,
  }: Pick<Deployment, 'stores' | 'sql'>): Promise<void> {
    for (const row of await sql('select * from users')) {
      const { username, displayName, statusText } = readNames(stores.cipher, row);
      await sql(`update users set (${NAME_COLUMNS}) = ('${username}', '${displayName}',
          '${foldText(`${username} ${displayName}`)}', '', '${statusText}', null, null, null)
        where user_id = '${String(row['user_id'])}'`);
    }
    await sql(USER_WORDS.sql.slice(USER_WORDS.sql.indexOf('insert into')));
    for (const row of await sql('select * from devices')) {
      const { name, platform } = readDeviceNames(stores.cipher, row);
      await sql(`update devices set (name, platform, sealed) = ('${name}', '${platform}', null)
        where device_id = '${String(row['device_id'])}'`);
    }
  }

  async function users({ identity }: Deployment): Promise<{ ann: Caller; bob: Caller }> {
    const [ann, bob] = await Promise.all(
      [
        { username: 'marisol', displayName: 'Marisol Quetzal' },
        { username: 'bob', displayName: 'Bob' },
      ].map(async (names) => {
        const device = { name: 'Fjordtelefon', platform: 'Fjordtelefon' };
        const made = await identity.signUp({ ...names, password: PASSWORD, device }, CLIENT_ORIGIN);
        return toCaller(made.tokens);
      }),
    );
    assert.ok(ann !== undefined && bob !== undefined);
    await identity.updateMe(ann, { statusText: 'Vandaag vrij' });
    return { ann, bob };
  }

  /** Runs the checks that must pass whether or not the names are encrypted. */
  async function isWhole({ identity }: Deployment, ann: Caller, bob: Caller): Promise<void> {
    const find = async (query: string): Promise<string[]> =>
      (await identity.searchUsers(bob, { query })).map(({ username }) => username);
    for (const query of ['m', 'mari', 'marisol', 'Quetz', 'quetzal marisol'])
      assert.deepEqual(await find(query), ['marisol'], query);
    assert.deepEqual([await find('arisol'), await find('marisolx')], [[], []]);
    const user = await identity.getUser(bob, ann.userId);
    assert.deepEqual(
      [user.username, user.displayName, user.statusText],
      ['marisol', 'Marisol Quetzal', 'Vandaag vrij'],
    );
    const devices = (await identity.listDevices(ann)).map(({ name }) => name);
    const sessions = (await identity.listSessions(ann)).map(({ platform }) => platform);
    assert.deepEqual(
      [devices, sessions].map((all) => all.includes('Fjordtelefon')),
      [true, true],
    );
    await identity.logIn({ username: 'marisol', password: PASSWORD }, CLIENT_ORIGIN);
    const other = { username: 'marisol', password: 'another password' };
    await assertRejected(identity.signUp(other, CLIENT_ORIGIN), 'USERNAME_TAKEN');
    await assertRejected(identity.updateMe(bob, { username: 'marisol' }), 'USERNAME_TAKEN');
  }

  it('are unreadable for a new account, but still fully searchable', async () => {
    const fresh = await createDeployment();
    const { ann, bob } = await users(fresh);
    await fresh.identity.setContact(bob, ann.userId, 'friend');
    await isWhole(fresh, ann, bob);
    assert.deepEqual(await fresh.found(), []);
    const [contact] = await fresh.sql('select * from contacts');
    const columns = JSON.stringify(contact);
    const uuid = String(
      (await fresh.sql('select user_id from users order by user_id'))[0]?.['user_id'],
    );
    assert.ok(uuid.length === 36 && !columns.includes(ann.userId));
  });

  it('are encrypted in the background for existing accounts, with no effect on users', async () => {
    const old = await createDeployment();
    const { ann, bob } = await users(old);
    await storeAsPlaintext(old);
    await isWhole(old, ann, bob);
    assert.deepEqual(await old.found(), SECRETS);
    assert.equal(await encryptAccountNames(old.stores, new AbortController().signal), 'sealed');
    await isWhole(old, ann, bob);
    assert.deepEqual(await old.found(), []);
    assert.equal(await encryptAccountNames(old.stores, new AbortController().signal), 'nothing');
  });

  it('do not use up an invite when they are already taken, whether encrypted or not', async () => {
    const deployment = await createDeployment();
    const { stores, identity } = deployment;
    await identity.signUp({ username: 'early', password: PASSWORD }, CLIENT_ORIGIN);
    await storeAsPlaintext(deployment);
    const node = await fixture.bench.createNodeOnPool(stores, { signup: 'invite' });
    const inviteCode = await node.identity.createSignupCode(1);
    const signUp = (username: string, password: string): Promise<unknown> =>
      node.identity.signUp({ username, password, inviteCode }, CLIENT_ORIGIN);
    await assertRejected(signUp('early', 'another password'), 'USERNAME_TAKEN');
    await signUp('later', PASSWORD);
    await assertRejected(signUp('latest', PASSWORD), 'SIGNUP_CLOSED');
  });

  it('are decrypted only for the page that an operator sees, until a name changes', async () => {
    const deployment = await createDeployment();
    const { stores, identity } = deployment;
    const { ann, bob } = await users(deployment);
    await storeAsPlaintext(deployment);
    for (const username of ['zoe', 'carl', 'yara', 'dora'])
      await identity.signUp({ username, password: PASSWORD }, CLIENT_ORIGIN);
    const list = async (fields: Partial<UserPage>): Promise<string[]> => {
      const page = {
        after: undefined,
        limit: 2,
        disabledOnly: false,
        search: '',
        sortByName: true,
      };
      const found = await stores.administration.listUsers({ ...page, ...fields });
      return found.map(({ username }) => username);
    };
    assert.deepEqual(await list({}), ['bob', 'carl']);
    const byId = await list({ sortByName: false, limit: 9 });
    const open = mock.method(stores.cipher, 'open');
    assert.deepEqual(await list({ after: ann.userId }), ['yara', 'zoe']);
    assert.deepEqual(await list({ search: 'ra' }), ['dora', 'yara']);
    assert.deepEqual(
      await list({ search: 'ra', sortByName: false }),
      byId.filter((name) => name.endsWith('ra')),
    );
    assert.equal(open.mock.callCount(), 6);
    open.mock.restore();
    await identity.updateMe(bob, { displayName: 'Zorba' });
    assert.deepEqual(await list({ search: 'z', limit: 9 }), ['marisol', 'zoe', 'bob']);
    await stores.administration.setDisabled(bob.userId, Date.now());
    assert.deepEqual(await list({ disabledOnly: true }), ['bob']);
  });

  it('are decrypted only for prefix matches when an operator searches many accounts', async () => {
    const { stores, identity, sql } = await createDeployment();
    const signUp = (username: string, displayName: string): Promise<unknown> =>
      identity.signUp({ username, displayName, password: PASSWORD }, CLIENT_ORIGIN);
    await signUp('early', 'Eva Müller');
    await storeAsPlaintext({ stores, sql });
    await signUp('ann.m', 'Ann Müller');
    // Insert rows that would cause an error if the search tried to decrypt them.
    await sql(`insert into users (user_id, password_hash, kind, display_name, search_text, profile_pic_url, status,
        status_text, reads_privacy, last_seen_privacy, created_at, updated_at, version, sealed, beginnings)
      select gen_random_uuid(), '', 'person', '', '', '', '', '', '', '', now(), now(), 1, 'damaged', '{}'
      from generate_series(1, 10000)`);
    const found = async (search: string): Promise<string[]> => {
      const page = { after: undefined, limit: 50, disabledOnly: false, search };
      return (await stores.administration.listUsers(page)).map((user) => user.username).toSorted();
    };
    assert.deepEqual(await found('mull'), ['ann.m', 'early']);
    for (const search of ['ann.m', 'ann mue']) assert.deepEqual(await found(search), ['ann.m']);
    for (const search of ['nobody', '%']) assert.deepEqual(await found(search), []);
  });

  it('cannot be decrypted with another key file, and startup reports this', async () => {
    const target = await fixture.bench.createDatabase();
    await fixture.bench.createNode(target);
    const foreign = fixture.bench.createNode(target, {}, new Uint8Array(32).fill(8));
    assert.match((await captureRejection(foreign)).message, /a different key file/);
  });
});
