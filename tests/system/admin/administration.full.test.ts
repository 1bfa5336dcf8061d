// @gate
// @group identity
// @no-rerun
import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'mocha';
import { newId } from '../../../core/ids.ts';
import { Administration } from '../../../services/accounts/identity/users/administration.ts';
import { useFreshIdentity, CLIENT_ORIGIN, PASSWORD } from '../accounts/identity-setup.ts';
import { toCaller } from '../accounts/identity-fixture.ts';
import { assertRejected } from '../accounts/rejection.ts';

const ALL = { after: '', limit: 0 };

describe('account administration on PostgreSQL', () => {
  const fixture = useFreshIdentity();
  let administration: Administration;

  beforeEach(() => {
    const { clock, identity, revoked } = fixture.node;
    administration = new Administration({
      stores: fixture.stores,
      passwords: fixture.bench.passwords,
      clock,
      onRevoked: (each) => revoked.push(...each),
      clearFailures: (userId) => identity.clearFailures(userId),
      erasedMs: 28 * 24 * 3_600_000,
      mailer: undefined,
      publicUrl: '',
    });
  });

  const logIn = (username: string, password: string): Promise<unknown> =>
    fixture.node.identity.logIn({ username, password }, CLIENT_ORIGIN);

  it('resetting a forgotten password invalidates the old one, ends all sessions and clears failed attempts', async () => {
    const { tokens } = await fixture.signUp('ann');
    for (let i = 0; i < 10; i++) await assertRejected(logIn('ann', 'guess'), 'LOGIN_FAILED');
    await assertRejected(logIn('ann', PASSWORD), 'RATE_LIMITED');
    const { password, ended, user } = await administration.resetPassword('ann', '');
    assert.match(password, /^([a-z2-9]{4}-){3}[a-z2-9]{4}$/);
    assert.deepEqual([ended, user.username], [1, 'ann']);
    assert.deepEqual(
      fixture.node.revoked.map(({ sessionId }) => sessionId),
      [tokens.sessionId],
    );
    await assertRejected(fixture.node.identity.refresh(tokens.refreshToken), 'SESSION_REVOKED');
    await logIn('ann', password);
    await assertRejected(logIn('ann', PASSWORD), 'LOGIN_FAILED');
  });

  it('an operator-created account can sign in with its password and cannot take an existing name', async () => {
    const wanted = { username: ' @Ann ', displayName: 'Ann Müller ', hasPassword: true };
    const { username, password } = await administration.office.create(wanted);
    assert.deepEqual(
      [username, (await administration.user('ann')).displayName],
      ['ann', 'Ann Müller'],
    );
    await logIn('ann', password);
    await assertRejected(administration.office.create(wanted), 'USERNAME_TAKEN');
    await logIn('ann', password);
    await assertRejected(administration.office.create({ ...wanted, username: 'a b' }), 'BAD_TEXT');
  });

  it('“Mueller” finds Müller, for operators as well as users', async () => {
    const wanted = { username: 'ann', displayName: 'Ann Müller', hasPassword: false };
    const { userId } = await administration.office.create(wanted);
    const caller = toCaller((await fixture.signUp('bob')).tokens);
    for (const search of ['Mueller', 'muller', 'MÜLLER', 'ann mue']) {
      const { items } = await administration.listUsers({ ...ALL, search, disabledOnly: false });
      const found = await fixture.node.identity.searchUsers(caller, { query: search });
      const ids = [...items, ...found].map((user) => user.userId);
      assert.deepEqual(ids, [userId, userId], search);
    }
  });

  it('a quota accepts common size notations and rejects ambiguous ones', async () => {
    const { userId } = (await fixture.signUp('ann')).tokens;
    const { office: accountService } = administration;
    for (const [size, bytes] of [
      ['500MB', 5e8],
      [' 1.5 gb ', 1.5e9],
      ['1,5 G', 1.5e9],
      ['2 GiB', 2 ** 31],
      ['0', 0],
      ['default', undefined],
    ] as const) {
      await accountService.setQuota(userId, size);
      assert.equal((await accountService.getFileUsage(userId)).ownBytesMax, bytes, size);
    }
    for (const size of ['', '5', '-1 GB', '1,000 MB', 'much', '2000 TB'])
      await assertRejected(accountService.setQuota(userId, size), 'BAD_FIELD');
  });

  it('a supplied password must meet the same rules and is not echoed', async () => {
    const { user } = await fixture.signUp('ann');
    await assertRejected(administration.resetPassword('ann', 'short'), 'WEAK_PASSWORD');
    await assertRejected(administration.resetPassword('ann', 'password1'), 'WEAK_PASSWORD');
    const answer = await administration.resetPassword(user.userId, 'a given password');
    assert.equal(answer.password, '');
    await logIn('ann', 'a given password');
    await assertRejected(administration.resetPassword('nobody', ''), 'USER_UNKNOWN');
  });

  it('a disabled user is signed out and locked out until enabled, and repeating the command is reported', async () => {
    const { tokens } = await fixture.signUp('ann');
    const first = await administration.disable('ann');
    assert.deepEqual([first.changed, first.ended], [true, 1]);
    assert.equal(first.user.disableTimeMs, fixture.node.clock.nowMs());
    await assertRejected(fixture.node.identity.refresh(tokens.refreshToken), 'SESSION_REVOKED');
    await assertRejected(logIn('ann', PASSWORD), 'ACCOUNT_SUSPENDED');
    await assertRejected(logIn('ann', 'wrong'), 'LOGIN_FAILED');
    fixture.node.clock.skip(1000);
    const again = await administration.disable('ann');
    assert.deepEqual([again.changed, again.user.disableTimeMs], [false, first.user.disableTimeMs]);
    assert.deepEqual(await administration.countUsers(), { total: 1, disabled: 1 });
    assert.equal((await administration.enable('ann')).changed, true);
    assert.equal((await administration.enable('ann')).changed, false);
    await logIn('ann', PASSWORD);
  });

  it('users are listed in sign-up order with pagination, and found by any part of their names', async () => {
    for (const name of ['zoe', 'bob', 'ann', 'cat']) {
      fixture.node.clock.skip(1000);
      await fixture.node.identity.signUp(
        { username: name, password: PASSWORD, displayName: `${name} O’Neill` },
        CLIENT_ORIGIN,
      );
    }
    await administration.disable('cat');
    const names = async (request: object): Promise<string[]> => {
      const all = { ...ALL, search: '', disabledOnly: false, ...request };
      const { items, hasMore } = await administration.listUsers(all);
      return [...items.map(({ username }) => username), ...(hasMore ? ['…'] : [])];
    };
    assert.deepEqual(await names({}), ['zoe', 'bob', 'ann', 'cat']);
    assert.deepEqual(await names({ limit: 2 }), ['zoe', 'bob', '…']);
    assert.deepEqual(await names({ limit: 2, after: 'bob' }), ['ann', 'cat']);
    assert.deepEqual(await names({ search: 'NEILL', limit: 3 }), ['zoe', 'bob', 'ann', '…']);
    assert.deepEqual(await names({ search: 'at o' }), ['cat']);
    assert.deepEqual(await names({ search: '%' }), []);
    assert.deepEqual(await names({ disabledOnly: true }), ['cat']);
  });

  it('a username that looks like another user’s id is not mistaken for that user', async () => {
    const { user } = await fixture.signUp('ann');
    await fixture.signUp(user.userId);
    assert.equal((await administration.user(user.userId)).username, 'ann');
    await assertRejected(administration.user(newId('usr', 1)), 'USER_UNKNOWN');
  });

  it('sessions are listed newest first and revoked individually or all at once, and already ended sessions are reported', async () => {
    const first = await fixture.signUp('ann', { name: 'phone', platform: 'ios' });
    fixture.node.clock.skip(1000);
    const second = await fixture.signUp('ann');
    const ids = async (request: object): Promise<string[]> =>
      (await administration.listSessions('ann', { ...ALL, ...request })).items.map(
        ({ sessionId }) => sessionId,
      );
    const [newest, oldest] = [second.tokens.sessionId, first.tokens.sessionId];
    assert.deepEqual(await ids({}), [newest, oldest]);
    assert.deepEqual(await ids({ limit: 1 }), [newest]);
    assert.deepEqual(await ids({ after: newest }), [oldest]);
    assert.equal((await administration.revokeSession(oldest)).ended, 1);
    assert.equal((await administration.revokeSession(oldest)).ended, 0);
    await assertRejected(administration.revokeSession(newId('ses', 1)), 'BAD_FIELD');
    assert.equal((await administration.revokeUserSessions('ann')).ended, 1);
    assert.deepEqual(await ids({}), []);
  });

  it('an invite is listed without its code, and once revoked admits nobody', async () => {
    const node = await fixture.bench.createNodeOnPool(fixture.stores, { signup: 'invite' });
    const signUp = (username: string, inviteCode: string): Promise<unknown> =>
      node.identity.signUp({ username, password: PASSWORD, inviteCode }, CLIENT_ORIGIN);
    const { code, invite } = await administration.createInvite(2);
    fixture.node.clock.skip(1000);
    const other = await administration.createInvite(1);
    await signUp('ann', code);
    const { items } = await administration.listInvites(ALL);
    assert.deepEqual(
      items.map(({ inviteId, uses, usesLeft }) => [inviteId, uses, usesLeft]),
      [
        [other.invite.inviteId, 1, 1],
        [invite.inviteId, 2, 1],
      ],
    );
    assert.ok(!JSON.stringify(items).includes(code));
    const behind = await administration.listInvites({ after: other.invite.inviteId, limit: 1 });
    assert.deepEqual([behind.items[0]?.inviteId, behind.hasMore], [invite.inviteId, false]);
    assert.equal((await administration.revokeInvite(code)).changed, true);
    assert.equal((await administration.revokeInvite(invite.inviteId)).changed, false);
    await assertRejected(signUp('bob', code), 'SIGNUP_CLOSED');
    await signUp('bob', other.code);
    await assertRejected(administration.revokeInvite('nothing'), 'BAD_FIELD');
  });

  it('codes from an older version are listed, admit users and can be revoked', async () => {
    const { target, bench } = fixture;
    const hash = `decode(repeat('ab', 32), 'hex')`;
    const columns = 'code_hash, uses_left, created_at';
    await bench.query(target, `insert into signup_codes (${columns}) values (${hash}, 3, now())`);
    const [old] = (await administration.listInvites(ALL)).items;
    assert.deepEqual([old?.inviteId, old?.uses, old?.usesLeft], ['ab'.repeat(8), undefined, 3]);
    assert.equal((await administration.revokeInvite('ab'.repeat(8))).changed, true);
  });

  it('tokens are listed oldest first with pagination, and revoking one twice is reported', async () => {
    for (const name of ['a', 'b', 'c']) {
      await administration.createToken({ name, scopes: ['chat'] });
      fixture.node.clock.skip(1000);
    }
    const { items, hasMore } = await administration.listTokens({ after: '', limit: 2 });
    assert.deepEqual([...items.map(({ name }) => name), hasMore], ['a', 'b', true]);
    const [, last] = items;
    assert.ok(last !== undefined);
    const rest = await administration.listTokens({ after: last.tokenId, limit: 2 });
    assert.deepEqual([...rest.items.map(({ name }) => name), rest.hasMore], ['c', false]);
    assert.equal((await administration.revokeToken(last.tokenId)).changed, true);
    fixture.node.clock.skip(1000);
    assert.equal((await administration.revokeToken(last.tokenId)).changed, false);
    await assertRejected(administration.listTokens({ after: 'x', limit: 2 }), 'BAD_FIELD');
  });
});
