// @gate
// @group identity
// @no-rerun
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { newId, type UserId } from '../../../core/ids.ts';
import { AccessTokenVerifier } from '../../../services/accounts/identity/sessions/access-token-verifier.ts';
import { pruneSessions, toCaller } from './identity-fixture.ts';
import { useFreshIdentity, CLIENT_ORIGIN, PASSWORD } from './identity-setup.ts';
import { captureRejection, assertRejected } from './rejection.ts';

const DAY = 86_400_000;

describe('identity on PostgreSQL', () => {
  const fixture = useFreshIdentity();

  describe('signing up and in', () => {
    it('R090 R096 creates an account with its own id, and a repeat signs in only with the same password', async () => {
      const first = await fixture.signUp('ann');
      assert.equal(first.created, true);
      assert.match(first.user.userId, /^usr_[0-9a-hjkmnp-tv-z]{26}$/);
      assert.equal(first.user.displayName, 'ann');
      const again = await fixture.signUp('ann');
      assert.equal(again.created, false);
      assert.equal(again.user.userId, first.user.userId);
      assert.notEqual(again.tokens.sessionId, first.tokens.sessionId);
      const other = fixture.node.identity.signUp(
        { username: 'ann', password: 'another password' },
        CLIENT_ORIGIN,
      );
      await assertRejected(other, 'USERNAME_TAKEN');
    });

    it('creates one account for ten concurrent sign-ups with the same name', async () => {
      const all = await Promise.all(Array.from({ length: 10 }, () => fixture.signUp('racer')));
      assert.equal(all.filter((each) => each.created).length, 1);
      assert.equal(new Set(all.map((each) => each.user.userId)).size, 1);
    });

    it('R093 limits a username to 3 to 50 characters of a-z 0-9 . _ -, a password to 8 to 128, and a name to 100', async () => {
      const { identity } = fixture.node;
      for (const username of ['ab', 'A-b-c', 'has space', 'é'.repeat(3), 'x'.repeat(51), 'a\0bc'])
        await assertRejected(
          identity.signUp({ username, password: PASSWORD }, CLIENT_ORIGIN),
          'BAD_TEXT',
        );
      for (const password of ['1234567', 'x'.repeat(129), '1234567\ud800'])
        await assertRejected(
          identity.signUp({ username: 'good', password }, CLIENT_ORIGIN),
          'WEAK_PASSWORD',
        );
      for (const displayName of ['x'.repeat(101), 'a\0', 'a\ud800', 'a\u0007'])
        await assertRejected(
          identity.signUp({ username: 'good', password: PASSWORD, displayName }, CLIENT_ORIGIN),
          'BAD_TEXT',
        );
      const displayName = '👩‍👩‍👧'.repeat(20);
      const { user } = await identity.signUp(
        { username: 'a.b_c-9', password: '🔑🚪🌲🐙🎲🧭🍋🚲'.repeat(16), displayName },
        CLIENT_ORIGIN,
      );
      assert.equal(user.displayName, displayName);
    });

    it('R091 gives the same response after the same work for a wrong password and an unknown name', async () => {
      await fixture.signUp('ann');
      const wrong = await captureRejection(
        fixture.node.identity.logIn({ username: 'ann', password: 'no' }, CLIENT_ORIGIN),
      );
      const unknown = await captureRejection(
        fixture.node.identity.logIn({ username: 'nobody', password: 'no' }, CLIENT_ORIGIN),
      );
      assert.equal(wrong.reason, 'LOGIN_FAILED');
      assert.equal(unknown.message, wrong.message);
      const right = await fixture.node.identity.logIn(
        { username: 'ann', password: PASSWORD },
        CLIENT_ORIGIN,
      );
      assert.equal(right.user.username, 'ann');
    });

    it('R097 R116 throttles guessing per name and address, so that the owner can still sign in elsewhere', async () => {
      const node = await fixture.bench.createNodeOnPool(fixture.stores, {
        loginFailuresMax: 3,
        loginWindowMs: 60_000,
      });
      const signUp = (): Promise<unknown> =>
        node.identity.signUp({ username: 'ann', password: PASSWORD }, CLIENT_ORIGIN);
      await signUp();
      const guess = (): Promise<unknown> =>
        node.identity.logIn({ username: 'ann', password: 'guess' }, CLIENT_ORIGIN);
      for (let i = 0; i < 3; i++) await assertRejected(guess(), 'LOGIN_FAILED');
      const limited = await captureRejection(guess());
      assert.equal(limited.reason, 'RATE_LIMITED');
      assert.ok((limited.retryAfterMs ?? 0) > 0 && (limited.retryAfterMs ?? 0) <= 60_000);
      // Signing up again does not get around the rate limit.
      await assertRejected(signUp(), 'RATE_LIMITED');
      const owner = { username: 'ann', password: PASSWORD };
      await node.identity.logIn(owner, { address: '198.51.100.1' });
      node.clock.skip(60_001);
      await node.identity.logIn(owner, CLIENT_ORIGIN);
    });

    it('R095 R155 stores the account’s fields in the database, but no password or token', async () => {
      const { tokens } = await fixture.signUp('ann');
      await fixture.node.identity.refresh(tokens.refreshToken);
      const columns = await fixture.bench.query(
        fixture.target,
        "select column_name from information_schema.columns where table_name = 'users'",
      );
      const names = columns.map((row) => row['column_name']);
      for (const name of [
        'user_id',
        'username',
        'password_hash',
        'status',
        'profile_pic_url',
        'created_at',
        'last_seen_at',
      ])
        assert.ok(names.includes(name), name);
      const [user] = await fixture.bench.query(fixture.target, 'select password_hash from users');
      assert.match(String(user?.['password_hash']), /^\$argon2id\$v=19\$m=19456,t=2,p=1\$/);
      const everything = JSON.stringify([
        await fixture.bench.query(fixture.target, 'select * from users'),
        await fixture.bench.query(fixture.target, 'select * from sessions'),
      ]);
      for (const secret of [PASSWORD, tokens.refreshToken, tokens.refreshToken.slice(-20)])
        assert.ok(!everything.includes(secret));
      const [length] = await fixture.bench.query(
        fixture.target,
        "select character_maximum_length as n, (select count(*)::int from pg_constraint where conname = 'users_username_key') as uniques from information_schema.columns where table_name = 'users' and column_name = 'username'",
      );
      assert.deepEqual(length, { n: 50, uniques: 1 });
    });

    it('admits no one in closed mode and only code holders in invite mode, once per use', async () => {
      const closed = await fixture.bench.createNodeOnPool(fixture.stores, { signup: 'closed' });
      const request = { username: 'ann', password: PASSWORD };
      await assertRejected(closed.identity.signUp(request, CLIENT_ORIGIN), 'SIGNUP_CLOSED');
      const invite = await fixture.bench.createNodeOnPool(fixture.stores, { signup: 'invite' });
      assert.deepEqual(await invite.identity.getSignupPolicy(CLIENT_ORIGIN), {
        mode: 'invite',
        isFirst: true,
      });
      const { reason, details } = await captureRejection(
        invite.identity.signUp(request, CLIENT_ORIGIN),
      );
      assert.deepEqual([reason, details], ['SIGNUP_CLOSED', { field: 'inviteCode' }]);
      const inviteCode = await invite.identity.createSignupCode(1);
      await invite.identity.signUp({ ...request, inviteCode }, CLIENT_ORIGIN);
      assert.deepEqual(await invite.identity.getSignupPolicy(CLIENT_ORIGIN), {
        mode: 'invite',
        isFirst: false,
      });
      const second = { username: 'bob', password: PASSWORD, inviteCode };
      await assertRejected(invite.identity.signUp(second, CLIENT_ORIGIN), 'SIGNUP_CLOSED');
      // Existing accounts do not need a code.
      assert.equal((await invite.identity.signUp(request, CLIENT_ORIGIN)).created, false);
      await assertRejected(invite.identity.createSignupCode(0), 'BAD_FIELD');
    });

    it('does not consume a code use when sign-up fails or the name is taken', async () => {
      const invite = await fixture.bench.createNodeOnPool(fixture.stores, { signup: 'invite' });
      const inviteCode = await invite.identity.createSignupCode(1);
      const request = { username: 'ann', password: PASSWORD, inviteCode };
      // Simulate a crash right after the code is consumed, so that the account row is never created.
      await fixture.bench.query(
        fixture.target,
        'alter table users add constraint nobody check (false)',
      );
      await assert.rejects(invite.identity.signUp(request, CLIENT_ORIGIN), /23514/);
      await fixture.bench.query(fixture.target, 'alter table users drop constraint nobody');
      const ann = (await invite.identity.signUp(request, CLIENT_ORIGIN)).user.userId;
      const hash = new Uint8Array(32).fill(9);
      await fixture.stores.inviteQueue.insert({ codeHash: hash, uses: 1, timeMs: 0 });
      const [row] = await fixture.stores.accounts.findAccounts([ann]);
      assert.ok(row !== undefined);
      const twin = { ...row, userId: newId('usr', 1) as UserId };
      assert.equal(await fixture.stores.accounts.insertAccount(twin, hash), 'taken');
      const bob = { ...twin, username: 'bob' };
      assert.equal(await fixture.stores.accounts.insertAccount(bob, hash), 'made');
      assert.equal(await fixture.stores.accounts.insertAccount(bob, hash), 'no_code');
    });

    it('consumes one code use when the same sign-up is sent twice concurrently', async () => {
      const invite = await fixture.bench.createNodeOnPool(fixture.stores, { signup: 'invite' });
      const inviteCode = await invite.identity.createSignupCode(1);
      const request = { username: 'ann', password: PASSWORD, inviteCode };
      const both = await Promise.all([
        invite.identity.signUp(request, CLIENT_ORIGIN),
        invite.identity.signUp(request, CLIENT_ORIGIN),
      ]);
      assert.equal(both.filter(({ created }) => created).length, 1);
    });

    it('rejects sign-in and refresh for a suspended account', async () => {
      const { tokens } = await fixture.signUp('ann');
      await fixture.bench.query(fixture.target, 'update users set suspended_at = now()');
      const login = fixture.node.identity.logIn(
        { username: 'ann', password: PASSWORD },
        CLIENT_ORIGIN,
      );
      await assertRejected(login, 'ACCOUNT_SUSPENDED');
      await assertRejected(fixture.node.identity.refresh(tokens.refreshToken), 'ACCOUNT_SUSPENDED');
    });

    it('ends all other sessions and invalidates the old password on a password change', async () => {
      const phone = (await fixture.signUp('ann')).tokens;
      const laptop = (await fixture.signUp('ann')).tokens;
      const change = { oldPassword: PASSWORD, newPassword: 'something else' };
      await assertRejected(
        fixture.node.identity.changePassword(toCaller(phone), {
          ...change,
          oldPassword: 'wrong one',
        }),
        'LOGIN_FAILED',
      );
      await assertRejected(
        fixture.node.identity.changePassword(toCaller(phone), { ...change, newPassword: 'short' }),
        'WEAK_PASSWORD',
      );
      const { tokens } = await fixture.node.identity.changePassword(toCaller(phone), change);
      assert.equal(tokens.sessionId, phone.sessionId);
      assert.deepEqual(
        fixture.node.revoked.map((each) => each.sessionId),
        [laptop.sessionId],
      );
      await assertRejected(fixture.node.identity.refresh(laptop.refreshToken), 'SESSION_REVOKED');
      await fixture.node.identity.refresh(tokens.refreshToken);
      await assertRejected(
        fixture.node.identity.logIn({ username: 'ann', password: PASSWORD }, CLIENT_ORIGIN),
        'LOGIN_FAILED',
      );
    });

    it('rejects a refresh token copied before a password change and ends the session', async () => {
      const { identity } = fixture.node;
      const { tokens: copied } = await fixture.signUp('ann');
      const change = { oldPassword: PASSWORD, newPassword: 'something else' };
      const { tokens } = await identity.changePassword(toCaller(copied), change);
      await assertRejected(identity.refresh(copied.refreshToken), 'REFRESH_REUSED');
      await assertRejected(identity.refresh(tokens.refreshToken), 'SESSION_REVOKED');
    });

    it('accepts a retried password change whose response was lost and keeps the device signed in', async () => {
      const { tokens: phone } = await fixture.signUp('ann');
      const { identity } = fixture.node;
      const change = { oldPassword: PASSWORD, newPassword: 'something else' };
      const lost = await identity.changePassword(toCaller(phone), change);
      fixture.node.clock.skip(60_000);
      const again = await identity.changePassword(toCaller(phone), change);
      assert.equal(again.tokens.sessionId, lost.tokens.sessionId);
      await identity.refresh(again.tokens.refreshToken);
      await identity.logIn({ username: 'ann', password: 'something else' }, CLIENT_ORIGIN);
      await assertRejected(
        identity.logIn({ username: 'ann', password: PASSWORD }, CLIENT_ORIGIN),
        'LOGIN_FAILED',
      );
    });
  });

  describe('refresh tokens', () => {
    it('R092 case 58: stay valid after a lost response until the successor is used, however much time passes', async () => {
      const { tokens } = await fixture.signUp('ann');
      const first = await fixture.node.identity.refresh(tokens.refreshToken);
      assert.equal(first.user.username, 'ann');
      assert.equal(first.tokens.sessionId, tokens.sessionId);
      assert.notEqual(first.tokens.refreshToken, tokens.refreshToken);
      for (const laterMs of [15_000, 45_000, DAY]) {
        fixture.node.clock.skip(laterMs);
        const again = await fixture.node.identity.refresh(tokens.refreshToken);
        assert.equal(again.tokens.refreshToken, first.tokens.refreshToken);
      }
      await fixture.node.identity.refresh(first.tokens.refreshToken);
      assert.deepEqual(fixture.node.revoked, []);
    });

    it('case 58: revoke the family if reused after the successor, even concurrently (R116)', async () => {
      for (const laterMs of [0, 15_000]) {
        const { tokens } = await fixture.signUp('ann');
        const { tokens: second } = await fixture.node.identity.refresh(tokens.refreshToken);
        const { tokens: third } = await fixture.node.identity.refresh(second.refreshToken);
        fixture.node.clock.skip(laterMs);
        await assertRejected(fixture.node.identity.refresh(tokens.refreshToken), 'REFRESH_REUSED');
        for (const { refreshToken } of [second, third])
          await assertRejected(fixture.node.identity.refresh(refreshToken), 'SESSION_REVOKED');
        assert.equal(fixture.node.revoked.at(-1)?.sessionId, tokens.sessionId);
      }
    });

    it('yield one successor for twenty concurrent refreshes', async () => {
      const { tokens } = await fixture.signUp('ann');
      const all = await Promise.all(
        Array.from({ length: 20 }, () => fixture.node.identity.refresh(tokens.refreshToken)),
      );
      assert.equal(new Set(all.map((each) => each.tokens.refreshToken)).size, 1);
    });

    it('are rejected without harming the session if they are garbage that names a session', async () => {
      const { tokens } = await fixture.signUp('ann');
      const bytes = Buffer.from(tokens.refreshToken.slice(4), 'base64url');
      bytes[19] = 0;
      const forged = `prt_${bytes.toString('base64url')}`;
      for (const text of [forged, 'prt_', '', tokens.accessToken, 'x'.repeat(10_000)])
        await assertRejected(fixture.node.identity.refresh(text), 'TOKEN_INVALID');
      await fixture.node.identity.refresh(tokens.refreshToken);
    });

    it('last 30 days if unused, and a session lasts 180 days however often it is refreshed', async () => {
      const { tokens } = await fixture.signUp('idle');
      fixture.node.clock.skip(30 * DAY);
      await assertRejected(fixture.node.identity.refresh(tokens.refreshToken), 'TOKEN_EXPIRED');
      let { refreshToken } = (await fixture.signUp('busy')).tokens;
      for (let day = 20; day < 180; day += 20) {
        fixture.node.clock.skip(20 * DAY);
        refreshToken = (await fixture.node.identity.refresh(refreshToken)).tokens.refreshToken;
      }
      fixture.node.clock.skip(20 * DAY);
      await assertRejected(fixture.node.identity.refresh(refreshToken), 'TOKEN_EXPIRED');
    });
  });

  describe('sessions', () => {
    it('case 32 (identity): are rejected everywhere once revoked and stay pending until announced', async () => {
      const phone = (await fixture.signUp('ann', { name: 'Phone', platform: 'ios' })).tokens;
      const laptop = (await fixture.signUp('ann')).tokens;
      const keys = await fixture.node.identity.getVerificationKeys();
      const verifier = new AccessTokenVerifier({ keys });
      const nowMs = fixture.node.clock.nowMs();
      assert.equal(verifier.verify(phone.accessToken, nowMs).sessionId, phone.sessionId);

      const listed = await fixture.node.identity.listSessions(toCaller(laptop));
      assert.equal(listed.length, 2);
      assert.equal(listed.find((each) => each.current)?.sessionId, laptop.sessionId);
      assert.equal(listed.find((each) => !each.current)?.deviceName, 'Phone');

      await fixture.node.identity.revokeSession(toCaller(laptop), phone.sessionId);
      await fixture.node.identity.revokeSession(toCaller(laptop), phone.sessionId);
      assert.equal(fixture.node.revoked.length, 1, 'told once');
      for (const { sessionId } of fixture.node.revoked) verifier.revoke(sessionId, nowMs + 600_000);
      await assertRejected(
        Promise.resolve().then(() => verifier.verify(phone.accessToken, nowMs)),
        'SESSION_REVOKED',
      );
      await assertRejected(fixture.node.identity.refresh(phone.refreshToken), 'SESSION_REVOKED');
      assert.equal((await fixture.node.identity.listSessions(toCaller(laptop))).length, 1);

      const pending = await fixture.node.identity.listPendingRevocations(10);
      assert.deepEqual(pending, fixture.node.revoked);
      assert.deepEqual(await fixture.node.identity.listRevokedSince(nowMs), pending);
      assert.deepEqual(await fixture.node.identity.listRevokedSince(nowMs + 1), []);
      await fixture.node.identity.markAnnounced([phone.sessionId]);
      assert.deepEqual(await fixture.node.identity.listPendingRevocations(10), []);
    });

    it('revoke the current session on sign-out', async () => {
      const { tokens } = await fixture.signUp('ann');
      await fixture.node.identity.revokeSession(toCaller(tokens), 'current');
      await assertRejected(fixture.node.identity.refresh(tokens.refreshToken), 'SESSION_REVOKED');
    });

    it('R097 cannot be ended by another user or distinguished from unknown sessions', async () => {
      const ann = (await fixture.signUp('ann')).tokens;
      const bob = (await fixture.signUp('bob')).tokens;
      await fixture.node.identity.revokeSession(toCaller(bob), ann.sessionId);
      await assertRejected(fixture.node.identity.revokeSession(toCaller(bob), 'ses_x'), 'BAD_ID');
      assert.deepEqual(fixture.node.revoked, []);
      await fixture.node.identity.refresh(ann.refreshToken);
    });

    it('are removed when expired, unless their revocation has not been announced yet', async () => {
      const { tokens } = await fixture.signUp('ann');
      await fixture.signUp('ann');
      await fixture.node.identity.revokeSession(toCaller(tokens), 'current');
      fixture.node.clock.skip(32 * DAY);
      await pruneSessions(fixture.node);
      assert.equal((await fixture.bench.query(fixture.target, 'select 1 from sessions')).length, 1);
      await fixture.node.identity.markAnnounced([tokens.sessionId]);
      await pruneSessions(fixture.node);
      assert.equal((await fixture.bench.query(fixture.target, 'select 1 from sessions')).length, 0);
    });
  });

  describe('devices', () => {
    it('keep their id across sign-ins, and get a new id if they present another user’s', async () => {
      const first = (await fixture.signUp('ann', { name: 'Phone' })).tokens;
      const { deviceId } = first;
      const again = (await fixture.signUp('ann', { deviceId })).tokens;
      assert.equal(again.deviceId, deviceId);
      const bob = (await fixture.signUp('bob', { deviceId })).tokens;
      assert.notEqual(bob.deviceId, deviceId);
      await assertRejected(fixture.signUp('ann', { deviceId: 'phone' }), 'BAD_ID');
    });

    it('are renamed with If-Match and removed together with their sessions', async () => {
      const phone = (await fixture.signUp('ann', { name: 'Phone' })).tokens;
      const laptop = (await fixture.signUp('ann')).tokens;
      const { identity } = fixture.node;
      const caller = toCaller(laptop);
      const [device] = (await identity.listDevices(caller)).filter((each) => each.name === 'Phone');
      assert.ok(device !== undefined);
      const renamed = await identity.updateDevice(
        caller,
        device.deviceId,
        { name: 'Old' },
        device.etag,
      );
      assert.equal(renamed.name, 'Old');
      await assertRejected(
        identity.updateDevice(caller, device.deviceId, { name: 'x' }, device.etag),
        'VERSION_CONFLICT',
      );
      const cleared = await identity.updateDevice(caller, device.deviceId, { name: null });
      assert.equal(cleared.name, '');
      await identity.removeDevice(caller, device.deviceId);
      await assertRejected(identity.refresh(phone.refreshToken), 'SESSION_REVOKED');
      await assertRejected(identity.removeDevice(caller, device.deviceId), 'DEVICE_UNKNOWN');
      await assertRejected(identity.updateDevice(caller, laptop.sessionId, {}), 'BAD_ID');
      assert.equal((await identity.listDevices(caller)).length, 1);
    });

    it('R097 are reported as unknown to other users', async () => {
      const ann = (await fixture.signUp('ann')).tokens;
      const bob = (await fixture.signUp('bob')).tokens;
      await assertRejected(
        fixture.node.identity.removeDevice(toCaller(bob), ann.deviceId),
        'DEVICE_UNKNOWN',
      );
    });
  });
});
