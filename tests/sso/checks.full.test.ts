// @gate
// @no-rerun
/** Runs the checks of several nodes in this process, against PostgreSQL and a provider with single-use refresh tokens. */
import assert from 'node:assert/strict';
import { after, before, beforeEach, describe, it } from 'mocha';
import { describeProviderStatus } from '../../admin/provider-status.ts';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { DAY, MINUTE } from '../../core/units.ts';
import { toUuid } from '../../platform/database/rows.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../platform/system/real-time.ts';
import { defaultConfig } from '../../server/testing/default-config.ts';
import {
  OpenIdProvider,
  type OpenIdSettings,
} from '../../services/accounts/identity/sign-in/sso/open-id.ts';
import { Administration } from '../../services/accounts/identity/users/administration.ts';
import type { Tokens } from '../../services/accounts/identity/contract.ts';
import { ProviderChecks } from '../../services/accounts/identity/sign-in/sso/provider-checks.ts';
import type { ProviderIdentity } from '../../services/accounts/identity/sign-in/sso/provider.ts';
import { EXPIRED } from '../../services/push/push-tables.ts';
import { toCaller, type Node } from '../system/accounts/identity-fixture.ts';
import { CLIENT_ORIGIN, useFreshIdentity } from '../system/accounts/identity-setup.ts';
import { assertRejected } from '../system/accounts/rejection.ts';
import { SsoProvider } from './sso-provider.ts';
import { CLIENT_SECRET, RETURN_URL } from './test-provider.ts';

const SECRETS = { state: 'state', nonce: 'nonce', verifier: 'v'.repeat(43) };
const IDA = { name: 'Ida Lund', email: 'ida@example.org', groups: ['admins'] };

describe('checks with the identity provider', () => {
  const fresh = useFreshIdentity();
  const sso = new SsoProvider({ rotatesTokens: true });
  let node: Node;
  let syncs = 0;
  let limitMs = DAY;
  before(() => sso.start());
  after(() => sso.stop());
  beforeEach(async () => {
    sso.isDown = false;
    limitMs = DAY;
    await sso.putUser('ida', IDA);
    node = await fresh.bench.createNodeOnPool(fresh.stores, {
      oidcAdminGroup: 'admins',
      passwords: 'off',
    });
  });

  const updateLinks = (set: string): Promise<unknown> =>
    fresh.bench.query(fresh.target, `update provider_accounts set ${set}`);
  const createProvider = (more: Partial<OpenIdSettings> = {}): OpenIdProvider =>
    new OpenIdProvider(
      {
        issuer: sso.issuer,
        clientId: 'parley',
        clientSecret: CLIENT_SECRET,
        clientAuth: 'auto',
        groupsClaim: 'groups',
        trustedEmailDomains: [],
        ...more,
      },
      NOOP_LOGGER,
      REAL_CLOCK,
    );
  const createChecks = (more: Partial<OpenIdSettings> = {}): ProviderChecks =>
    new ProviderChecks({
      provider: createProvider(more),
      accounts: node.identity.providerAccounts,
      stores: fresh.stores,
      syncGroups: async () => {
        syncs++;
      },
      config: { oidcCheckIntervalMs: 5, oidcSessionTtlMs: limitMs },
      ...{ clock: REAL_CLOCK, timers: REAL_TIMERS, log: NOOP_LOGGER },
    });
  const getAccount = async ({ userId }: Tokens) =>
    (await fresh.stores.accounts.findAccounts([userId]))[0];
  const isSignedIn = async ({ sessionId }: Tokens): Promise<boolean> =>
    (await fresh.stores.sessions.findSession(sessionId))?.isRevoked === false;

  async function signIn(
    more: Partial<ProviderIdentity> = {},
    reauthenticate = false,
  ): Promise<Tokens> {
    const provider = createProvider();
    const returnedUrl = await sso.signIn(await provider.page(RETURN_URL, SECRETS), 'ida');
    fresh.bench.providerPerson = { ...(await provider.person(returnedUrl, SECRETS)), ...more };
    const { ticket } = await node.identity.signIn.beginProvider({
      returnUrl: RETURN_URL,
      reauthenticate,
    });
    const request = { ticket, returnedUrl, inviteCode: '', code: '', passkey: '' };
    return (await node.identity.signIn.continueSignIn(request, CLIENT_ORIGIN)).tokens;
  }

  async function check(more?: Partial<OpenIdSettings>): Promise<void> {
    const { queue } = fresh.stores.providerLinks;
    await updateLinks('check_due_at = now()');
    const claimed = await queue.claim((await queue.findDue([], [])) ?? assert.fail());
    await createChecks(more).run(claimed?.item ?? assert.fail());
  }

  /** Runs `then` after the provider has processed a request to this path. */
  const intercept = (path: string, then: () => unknown): Partial<OpenIdSettings> => ({
    async fetch(url, options) {
      const response = await fetch(url, options as RequestInit);
      if (url.endsWith(path)) await then();
      return response;
    },
  });
  const loseResponse = (path: string): Promise<unknown> =>
    assertRejected(
      check(intercept(path, () => Promise.reject(new Error('lost')))),
      'BACKEND_UNAVAILABLE',
    );

  it('uses each refresh token once, although three nodes compete', async () => {
    const tokens = await signIn();
    await updateLinks('check_due_at = now()');
    const jobs = [1, 2, 3].map(() => createChecks().job);
    for (const job of jobs) job.start();
    const wanted = syncs + 20;
    try {
      await waitFor(() => syncs >= wanted, '20 checks');
    } finally {
      await Promise.all(jobs.map((job) => job.stop()));
    }
    assert.ok(await isSignedIn(tokens));
    assert.equal((await fresh.stores.providerLinks.count()).checked, 1);
  });

  it('keeps the session, but not the role, if the response with the next token is lost', async () => {
    const tokens = await signIn();
    await loseResponse('/token');
    await check();
    assert.ok(await isSignedIn(tokens));
    assert.equal((await getAccount(tokens))?.role, '');
    assert.equal((await fresh.stores.providerLinks.count()).limited, 1);
  });

  it('keeps the next token if the UserInfo request fails', async () => {
    await signIn();
    await loseResponse('/me');
    await check();
    assert.equal((await fresh.stores.providerLinks.count()).checked, 1);
  });

  it('ignores a rejection that a new sign-in has overtaken', async () => {
    const tokens = await signIn();
    await sso.putUser('ida', undefined);
    const enable = intercept('/token', () => sso.putUser('ida', IDA).then(() => signIn()));
    await assert.rejects(check(enable), /taken over/);
    assert.ok(await isSignedIn(tokens));
  });

  it('keeps checking a user whose next sign-in brings no token', async () => {
    await signIn();
    const tokens = await signIn({ grant: undefined });
    await sso.putUser('ida', undefined);
    await check();
    assert.equal(await isSignedIn(tokens), false);
  });

  it('sends no token after the client ID has changed', async () => {
    const tokens = await signIn();
    await check({ clientId: 'other', ...intercept('/token', () => assert.fail()) });
    assert.ok(await isSignedIn(tokens));
    assert.equal((await fresh.stores.providerLinks.count()).limited, 1);
  });

  it('starts an explicit limit of an earlier session at its first check, and extends it during an outage', async () => {
    const tokens = await signIn();
    await fresh.bench.query(
      fresh.target,
      `create temp table old as select subject_hash, user_id from provider_accounts;
      delete from provider_accounts; insert into provider_accounts select * from old;
      update sessions set created_at = created_at - interval '100 days'`,
    );
    await check();
    await updateLinks(`limited_since = limited_since - interval '23 hours'`);
    await check();
    await updateLinks(`limited_since = limited_since - interval '1 hour'`);
    sso.isDown = true;
    await assertRejected(check(), 'BACKEND_UNAVAILABLE');
    sso.isDown = false;
    await assertRejected(check({ clientSecret: 'wrong' }), 'BACKEND_UNAVAILABLE');
    assert.ok(await isSignedIn(tokens));
    await check();
    assert.equal(await isSignedIn(tokens), false);
  });

  it('applies the limit if only one user’s checks keep failing', async () => {
    const tokens = await signIn();
    const failRefresh = (): Promise<void> => {
      let requests = 0;
      return check({
        fetch: async (url, options) =>
          url.endsWith('/token') && requests++ === 0
            ? Response.json({ error: 'user_suspended' }, { status: 400 })
            : fetch(url, options as RequestInit),
      });
    };
    for (let i = 0; i < 2; i++) await assertRejected(failRefresh(), 'BACKEND_UNAVAILABLE');
    await updateLinks(`limited_since = limited_since - interval '1 day'`);
    sso.isDown = true;
    await assertRejected(check(), 'BACKEND_UNAVAILABLE');
    assert.ok(await isSignedIn(tokens));
    sso.isDown = false;
    await failRefresh();
    assert.equal(await isSignedIn(tokens), false);
  });

  it('asks for a new sign-in by push at the limit, except after a sign-out or a rejection', async () => {
    const [phone, stolen] = [
      await signIn({ grant: undefined }),
      await signIn({ grant: undefined }),
    ];
    const query = (text: string) => fresh.bench.query(fresh.target, text);
    const expired = `select d.device_id from devices d join users u using (user_id) where ${EXPIRED}`;
    for (const caller of [phone, stolen].map(toCaller))
      await node.identity.updateDevice(caller, caller.deviceId, {
        push: { provider: 'fcm', token: caller.deviceId },
      });
    await node.identity.revokeSession(toCaller(stolen), 'current');
    await updateLinks(`limited_since = now() - interval '2 days'`);
    await check();
    const notified = [{ device_id: toUuid('dev', phone.deviceId) }];
    assert.deepEqual(await query(expired), notified);
    await signIn({ grant: undefined });
    assert.deepEqual(await query(expired), notified, 'after a sign-in on another device');
    await fresh.stores.providerLinks.lock(phone.userId);
    assert.deepEqual(await query(expired), []);
  });

  it('applies the default limit to a user who last signed in with 0.5.0, from the first check', async () => {
    limitMs = defaultConfig().oidcSessionTtlMs;
    const tokens = await signIn({ grant: undefined });
    await updateLinks('is_legacy = default');
    await check();
    assert.ok(await isSignedIn(tokens));
    const { notes } = describeProviderStatus(await createChecks().getStatus(), defaultConfig());
    for (const hours of [167, 168]) {
      await updateLinks(`limited_since = now() - interval '${hours} hours'`);
      await check();
      assert.equal(await isSignedIn(tokens), hours === 167);
    }
    assert.match(notes.join(), /^A session limit of 7 days .* applies to 1 SSO user,/);
  });

  it('keeps an admin’s invitations until the provider reports a demotion', async () => {
    const tokens = await signIn();
    const query = (text: string) => fresh.bench.query(fresh.target, text);
    const countOpen = async (): Promise<number> =>
      (await query('select from signup_codes where revoked_at is null')).length;
    await query(`insert into signup_codes (code_hash, uses_left, created_at, created_by)
      select 'code', 1, now(), user_id from provider_accounts`);
    await loseResponse('/token');
    await check();
    assert.equal(await countOpen(), 1, 'after a lost response');
    await signIn({ grant: undefined });
    await updateLinks(`limited_since = now() - interval '2 days'`);
    await check();
    assert.equal((await getAccount(tokens))?.role, '');
    assert.equal(await countOpen(), 1, 'after the session limit');
    await check();
    assert.equal(await countOpen(), 1, 'after another node repeats the check');
    await signIn({ groups: [] });
    assert.equal(await countOpen(), 0);
  });

  it('demotes a user whose last group disappears from UserInfo, also with a token that 0.6.0 stored', async () => {
    for (const isOld of [false, true]) {
      await sso.putUser('ida', IDA);
      const tokens = await signIn();
      if (isOld) {
        const { subject, grant = assert.fail() } = fresh.bench.providerPerson as ProviderIdentity;
        const { hasUserInfoGroups: _, ...old } = grant;
        await fresh.stores.providerLinks.recordSignIn(tokens.userId, subject, old, 0);
        await check();
      }
      await sso.putUser('ida', { name: IDA.name });
      await check();
      assert.equal((await getAccount(tokens))?.role, '');
    }
  });

  describe('a rejected refresh token', () => {
    let admin: Administration;
    let tokens: Tokens;
    const query = (text: string) => fresh.bench.query(fresh.target, text);
    const count = async (from: string): Promise<number> =>
      (await query(`select from ${from}`)).length;
    /** The numbers of sign-up links and of scheduled messages that have not ended. */
    const countKept = async (): Promise<number[]> => [
      await count('signup_codes where revoked_at is null'),
      await count(
        'scheduled_items join sessions s using (session_id) where s.revoked_at is null or keeps_scheduled',
      ),
    ];

    beforeEach(async () => {
      admin = new Administration({
        ...{ stores: fresh.stores, passwords: fresh.bench.passwords, clock: node.clock },
        ...{ onRevoked: () => undefined, clearFailures: () => undefined, erasedMs: 1000 },
        ...{ mailer: undefined, publicUrl: '' },
      });
      tokens = await signIn();
      await admin.createInvite(1, { creatorId: tokens.userId });
      await query(`insert into scheduled_items (user_id, item_id, kind, conversation_id, lane, session_id, due_at)
        select user_id, user_id, 'message', user_id, user_id, session_id, now() from sessions`);
      await sso.putUser('ida', undefined);
    });

    it('shows the lock to admins, and ends nothing, even if another node repeats the check', async () => {
      const listLocked = async () =>
        (
          await admin.listUsers({
            after: '',
            limit: 0,
            search: '',
            disabledOnly: false,
            lockedOnly: true,
          })
        ).items;
      assert.deepEqual(await listLocked(), []);
      await check();
      const [locked] = await listLocked();
      assert.partialDeepStrictEqual(locked, { username: 'ida', role: '', lockCause: 'revoked' });
      await check();
      assert.deepEqual([await listLocked(), await countKept()], [[locked], [1, 1]]);
      const { notes } = describeProviderStatus(await createChecks().getStatus(), defaultConfig());
      assert.match(notes.join(), /locked 1 account.*user list --locked/);
      await sso.putUser('ida', IDA);
      const next = await signIn();
      assert.deepEqual([await listLocked(), await countKept()], [[], [1, 1]]);
      await node.identity.revokeSession(toCaller(next), 'current');
      assert.deepEqual(await countKept(), [1, 0], 'the message ends with the new session');
    });

    for (const [groups, expected] of [
      [undefined, [1, 1]],
      [['other'], [0, 0]],
    ] as const)
      it(`is ${groups ? 'unlike a claim that lacks' : 'like an absent claim of'} the required group`, async () => {
        const rules = { oidcAdminGroup: 'admins', oidcRequiredGroup: 'admins' };
        node = await fresh.bench.createNodeOnPool(fresh.stores, rules);
        await sso.putUser('ida', { name: IDA.name, ...(groups && { groups: [...groups] }) });
        await check();
        assert.equal(await isSignedIn(tokens), false);
        assert.deepEqual(await countKept(), expected);
      });

    for (const [action, act, expected] of [
      ['disables the account', () => admin.disable('ida'), [0, 0]],
      ['unlinks the account', () => admin.signIn.unlink(tokens.userId), [0, 0]],
      ['removes the withheld role', () => admin.setRole('ida', 'none'), [0, 1]],
      ['ends the sessions', () => admin.revokeUserSessions('ida'), [1, 0]],
    ] as const)
      it(`lets the affected links and messages end if an admin then ${action}`, async () => {
        await check();
        await act();
        assert.deepEqual(await countKept(), expected);
      });

    it('leaves no lock after a password sign-in on a server that has stopped using SSO', async () => {
      await check();
      const { password } = await admin.resetPassword('ida', '');
      fresh.bench.hasProvider = false;
      const { identity } = await fresh.bench.createNodeOnPool(fresh.stores);
      fresh.bench.hasProvider = true;
      const next = (await identity.logIn({ username: 'ida', password }, CLIENT_ORIGIN)).tokens;
      assert.equal(await identity.getAccountState(next.userId), 'active');
      await check();
      assert.equal(await isSignedIn(next), false, 'after SSO is configured again');
    });
  });

  it('keeps the address if a refresh omits the claim', async () => {
    const { userId } = await signIn();
    await sso.putUser('ida', { name: IDA.name, groups: IDA.groups });
    await check();
    assert.equal(await fresh.stores.signIn.findEmail(userId), IDA.email);
  });

  it('admits a client without `reauthenticate` at the first attempt after a sign-out from Google', async () => {
    const { userId } = await signIn();
    await fresh.stores.providerLinks.recordSignOut(userId, node.clock.nowMs());
    const google = createProvider({ issuer: 'https://accounts.google.com' });
    fresh.bench.hasOnlyAccountChooser = google.hasOnlyAccountChooser;
    node = await fresh.bench.createNodeOnPool(fresh.stores);
    fresh.bench.hasOnlyAccountChooser = false;
    assert.ok(await isSignedIn(await signIn({ authTimeMs: undefined })));
  });

  it('keeps a user’s own name until the provider’s changes, and takes an address once it is verified', async () => {
    await sso.putUser('ida', { ...IDA, isUnverified: true });
    const tokens = await signIn();
    const caller = toCaller(tokens);
    await node.identity.updateMe(caller, { displayName: 'Idi' });
    await fresh.stores.signIn.setEmail(tokens.userId, 'ida@private.example');
    await sso.putUser('ida', IDA);
    await check();
    assert.equal((await getAccount(tokens))?.displayName, 'Idi');
    const { email, emailManaged } = await node.identity.signIn.getAccountMethods(caller);
    assert.deepEqual([email, emailManaged], [IDA.email, true]);
    const request = { email: 'ida@private.example', password: '', language: '' };
    await assert.rejects(
      node.identity.signIn.setEmail(caller, request),
      /comes from the identity provider/,
    );
  });

  it('counts a sign-in as recent only if the user entered credentials recently', async () => {
    const erase = async (minutes: number | undefined, reauthenticate = false): Promise<void> => {
      const authTimeMs = minutes && node.clock.nowMs() - minutes * MINUTE;
      const tokens = await signIn({ authTimeMs, subject: `${minutes}` }, reauthenticate);
      await node.identity.deleteMe(toCaller(tokens), { password: '', messages: 'keep' });
    };
    await assertRejected(erase(16), 'STEP_UP_REQUIRED');
    await assertRejected(erase(16, true), 'STEP_UP_REQUIRED');
    await assertRejected(erase(undefined), 'STEP_UP_REQUIRED');
    await erase(14);
    await erase(undefined, true);
  });
});
