// @gate
// @group identity
// @no-rerun
/** Tests account handling for single sign-on users against a real PostgreSQL. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { ParleyError } from '../../../core/errors.ts';
import type { SignInResult } from '../../../services/accounts/identity/contract.ts';
import {
  ProviderAccounts,
  deriveUsername,
  type ProviderRules,
} from '../../../services/accounts/identity/sign-in/sso/provider-accounts.ts';
import type { ProviderUser } from '../../../services/accounts/identity/sign-in/sso/provider.ts';
import { useFreshIdentity, CLIENT_ORIGIN, PASSWORD } from './identity-setup.ts';
import { toCaller, type Node, type IdentitySlice } from './identity-fixture.ts';
import { assertRejected } from './rejection.ts';

const ADA: ProviderUser = {
  subject: 'https://login.example.org 17',
  username: 'ada',
  displayName: 'Ada Lund',
  email: '',
  isEmailVerified: false,
  groups: ['crew'],
};

describe('accounts from an identity provider', () => {
  const fresh = useFreshIdentity();
  const given: string[] = [];
  const accounts = (rules: Partial<ProviderRules> = {}): ProviderAccounts =>
    new ProviderAccounts({
      accounts: fresh.stores.accounts,
      store: fresh.stores.signIn,
      links: fresh.stores.providerLinks,
      roles: fresh.stores.administration,
      clock: fresh.node.clock,
      onRoleChanged: (_user, role) => void given.push(role),
      approvals: { add: () => assert.fail() },
      policy: {
        admitVerifiedEmail: () => undefined,
        checkGroupInvite: () => Promise.resolve('valid'),
      },
      onCreated: () => undefined,
      revokeSessions: () => Promise.resolve(0),
      removeKeyHolders: () => Promise.resolve(),
      onSessionsRevoked: () => undefined,
      rules: {
        signup: 'open',
        publicUrl: '',
        passwords: 'on',
        signupCheck: 'none',
        oidcLink: 'off',
        oidcUsernameDomain: '',
        oidcRequiredGroup: '',
        oidcAdminGroup: '',
        signupDomains: [],
        ...rules,
      },
    });
  const rejection = async (work: Promise<unknown>): Promise<string> =>
    work.then(
      () => 'none',
      ({ reason }: ParleyError) => reason,
    );

  const nodeWith = (settings: Partial<IdentitySlice>): Promise<Node> =>
    fresh.bench.createNodeOnPool(fresh.stores, {
      publicUrl: 'https://chat.example.org',
      ...settings,
    });
  /** Runs a complete sign-in in which the provider returns this user. */
  async function signIn({ identity }: Node, user: ProviderUser): Promise<SignInResult> {
    fresh.bench.providerPerson = user;
    const returnUrl = 'https://chat.example.org/sign-in';
    const { ticket } = await identity.signIn.beginProvider({ returnUrl });
    const request = { ticket, returnedUrl: returnUrl, inviteCode: '', code: '', passkey: '' };
    return identity.signIn.continueSignIn(request, CLIENT_ORIGIN);
  }

  it('grant nothing to a user who takes the username of an admin who has not signed in yet', async () => {
    const node = await nodeWith({ oidcLink: 'username', oidcAdminGroup: 'crew' });
    const bySso = await signIn(node, { ...ADA, subject: 'eve', username: 'eve', groups: [] });
    const byPassword = await fresh.signUp('mallory');
    for (const [{ tokens }, username] of [
      [bySso, 'boss.one'],
      [byPassword, 'boss.two'],
    ] as const) {
      await node.identity.updateMe(toCaller(tokens), { username });
      const admin = await signIn(node, { ...ADA, subject: username, username });
      assert.notEqual(admin.user.userId, tokens.userId);
      const [row] = await fresh.stores.accounts.findAccounts([tokens.userId]);
      assert.equal(row?.role, '');
    }
  });

  it('are not linked by a username that was registered while linking was enabled', async () => {
    const node = await nodeWith({ oidcLink: 'username' });
    const { user } = await node.identity.signUp(
      { username: 'ada', password: PASSWORD },
      CLIENT_ORIGIN,
    );
    assert.notEqual((await signIn(node, ADA)).user.userId, user.userId);
  });

  it('are linked only once, even if several users try concurrently', async () => {
    const { tokens } = await fresh.signUp('ada');
    const email = 'ada@example.org';
    await fresh.stores.signIn.setEmail(tokens.userId, email);
    const subjects = ['a', 'b', 'c', 'd'];
    const linked = await Promise.all(
      subjects.map((subject) => fresh.stores.signIn.linkProviderAccount(subject, tokens.userId)),
    );
    assert.equal(linked.filter(Boolean).length, 1);
    for (const oidcLink of ['email', 'username'] as const) {
      const node = await nodeWith({ oidcLink });
      const other = await signIn(node, { ...ADA, subject: oidcLink, email, isEmailVerified: true });
      assert.notEqual(other.user.userId, tokens.userId);
      assert.deepEqual(node.revoked, [], 'the owner stays signed in');
    }
  });

  it('revoke earlier sessions on linking, but not on later sign-ins', async () => {
    const { tokens } = await fresh.signUp('ada');
    await fresh.node.identity.updateMe(toCaller(tokens), { username: 'ada', displayName: 'Ada' });
    const node = await nodeWith({ oidcLink: 'username' });
    const first = await signIn(node, ADA);
    assert.equal(first.user.userId, tokens.userId);
    assert.equal(first.user.displayName, ADA.displayName);
    await assertRejected(node.identity.refresh(tokens.refreshToken), 'SESSION_REVOKED');
    await signIn(node, ADA);
    await node.identity.refresh(first.tokens.refreshToken);
  });

  it('keep a name that the user chose in 0.5.0, until the provider’s name changes', async () => {
    const node = await nodeWith({});
    const getName = async (displayName: string): Promise<string | undefined> =>
      (await signIn(node, { ...ADA, displayName })).user.displayName;
    const { tokens } = await signIn(node, ADA);
    await node.identity.updateMe(toCaller(tokens), { displayName: 'Addie' });
    await fresh.bench.query(fresh.target, 'update provider_accounts set encrypted_profile = null');
    assert.equal(await getName(ADA.displayName), 'Addie');
    assert.equal(await getName(ADA.displayName), 'Addie');
    assert.equal(await getName('Ada Berg'), 'Ada Berg');
  });

  it('can be linked to a new provider after an unlink', async () => {
    const node = await nodeWith({ oidcLink: 'username' });
    const { userId } = (await signIn(node, ADA)).tokens;
    const unlink = (): Promise<boolean> => fresh.stores.signIn.unlinkProviderAccounts(userId);
    assert.deepEqual([await unlink(), await unlink()], [true, false]);
    const moved = await signIn(node, { ...ADA, subject: 'https://new.example.org 1' });
    assert.equal(moved.tokens.userId, userId);
  });

  it('revoke the sessions on all devices after a rejected sign-in', async () => {
    const node = await nodeWith({ oidcRequiredGroup: 'crew' });
    const { tokens } = await signIn(node, ADA);
    await assertRejected(signIn(node, { ...ADA, groups: [] }), 'NOT_ADMITTED');
    await assertRejected(node.identity.refresh(tokens.refreshToken), 'SESSION_REVOKED');
    assert.deepEqual(
      node.revoked.map(({ sessionId }) => sessionId),
      [tokens.sessionId],
    );
    const ended = node.acts.find(({ act }) => act === 'session.ended');
    assert.deepEqual([ended?.about, ended?.details?.['cause']], [tokens.userId, 'rejected']);
  });

  it('require a Google account to be managed by an allowed domain at every sign-in', async () => {
    const node = await nodeWith({ signupDomains: ['example.org'] });
    const ada = { ...ADA, email: 'ada@example.org', isEmailVerified: true };
    for (const hostedDomain of ['', 'other.example'])
      await assertRejected(signIn(node, { ...ada, hostedDomain }), 'NOT_ADMITTED');
    const { tokens } = await signIn(node, { ...ada, hostedDomain: 'example.org' });
    await assertRejected(signIn(node, { ...ada, hostedDomain: '' }), 'NOT_ADMITTED');
    await assertRejected(node.identity.refresh(tokens.refreshToken), 'SESSION_REVOKED');
    await signIn(await nodeWith({}), { ...ada, hostedDomain: '' });
  });

  it('are linked by username only with the configured domain', async () => {
    const { user } = await fresh.signUp('kai');
    const linking = accounts({ oidcLink: 'username', oidcUsernameDomain: 'Contoso.example' });
    const isLinked = async (username: string): Promise<boolean> =>
      (await linking.resolveAccount({ ...ADA, subject: username, username }, '')).userId ===
      user.userId;
    for (const other of [
      'kai',
      'kai@other.example',
      'kai@sub.contoso.example',
      'kai@other.example@contoso.example',
      'kai_other.example#EXT#@contoso.example',
      '\u212Aai@contoso.example',
    ])
      assert.equal(await isLinked(other), false, other);
    assert.equal(await isLinked('Kai@contoso.example'), true);
  });

  it('neither gain nor lose anything from a sign-in with unknown groups', async () => {
    const unknown = { ...ADA, groups: undefined };
    const node = await nodeWith({ oidcAdminGroup: 'crew' });
    const roleAfter = async (user: ProviderUser): Promise<string | undefined> => {
      const { userId } = (await signIn(node, user)).tokens;
      return (await fresh.stores.accounts.findAccounts([userId]))[0]?.role;
    };
    assert.deepEqual([await roleAfter(unknown), await roleAfter(ADA)], ['', 'admin']);
    const strict = await nodeWith({ oidcAdminGroup: 'crew', oidcRequiredGroup: 'crew' });
    await assertRejected(signIn(strict, unknown), 'NOT_ADMITTED');
    assert.deepEqual(strict.revoked, []);
    assert.equal(await roleAfter(unknown), 'admin');
  });

  it('are created only once for a concurrent first sign-in on two devices', async () => {
    const made = await Promise.all(
      Array.from({ length: 6 }, () => accounts().resolveAccount(ADA, '')),
    );
    assert.equal(new Set(made.map(({ userId }) => userId)).size, 1);
    assert.equal((await fresh.stores.administration.countUsers()).total, 1);
    const [row] = made;
    assert.deepEqual([row?.username, row?.displayName, row?.passwordHash], ['ada', 'Ada Lund', '']);
  });

  it('get a number appended to a taken name, leaving the existing account with its owner', async () => {
    const { user } = await fresh.signUp('ada');
    const row = await accounts().resolveAccount(ADA, '');
    assert.equal(row.username, 'ada2');
    assert.notEqual(row.userId, user.userId);
  });

  it('are linked by username only if the operator enables it', async () => {
    const { user } = await fresh.signUp('ada');
    const linked = await accounts({ oidcLink: 'username' }).resolveAccount(ADA, '');
    assert.equal(linked.userId, user.userId);
    const again = await accounts().resolveAccount({ ...ADA, username: 'ada.renamed' }, '');
    assert.equal(again.userId, user.userId, 'the link holds, whatever the person is called later');
  });

  it('are subject to the same sign-up rules as other accounts', async () => {
    assert.equal(
      await rejection(accounts({ signup: 'closed' }).resolveAccount(ADA, '')),
      'SIGNUP_CLOSED',
    );
    const invited = accounts({ signup: 'invite' });
    assert.equal(await rejection(invited.resolveAccount(ADA, '')), 'SIGNUP_CLOSED');
    const code = await fresh.node.identity.createSignupCode(1);
    const { userId } = await invited.resolveAccount(ADA, code);
    assert.equal((await invited.resolveAccount(ADA, '')).userId, userId);
    const bo = { ...ADA, subject: 'https://login.example.org 18' };
    assert.equal(
      await rejection(invited.resolveAccount(bo, code)),
      'SIGNUP_CLOSED',
      'it was good once',
    );
    const others = accounts({ oidcRequiredGroup: 'captains' });
    assert.equal(await rejection(others.resolveAccount(ADA, '')), 'NOT_ADMITTED');
  });

  it('gain and lose the admin role with the operator group, and keep it if no group is configured', async () => {
    const rules = { oidcAdminGroup: 'crew' };
    assert.equal((await accounts(rules).resolveAccount(ADA, '')).role, 'admin');
    assert.equal((await accounts().resolveAccount({ ...ADA, groups: [] }, '')).role, 'admin');
    assert.equal((await accounts(rules).resolveAccount({ ...ADA, groups: [] }, '')).role, '');
    assert.deepEqual(given, ['admin', '']);
  });

  it('lose the admin role when they are no longer admitted', async () => {
    const { userId } = await accounts({ oidcAdminGroup: 'crew' }).resolveAccount(ADA, '');
    const stricter = accounts({ oidcAdminGroup: 'crew', oidcRequiredGroup: 'others' });
    assert.equal(await stricter.revokeIfRejected(ADA), userId);
    assert.equal((await accounts().resolveAccount(ADA, '')).role, '');
  });

  it('are locked when their user is rejected', async () => {
    const { userId } = await accounts().resolveAccount(ADA, '');
    await accounts({ oidcRequiredGroup: 'others' }).revokeIfRejected(ADA);
    assert.equal(await fresh.stores.providerLinks.isLocked(userId), true);
  });

  it('leave a disabled account unlinked and unchanged', async () => {
    const { userId } = (await fresh.signUp('ada')).tokens;
    await fresh.bench.query(fresh.target, 'update users set suspended_at = now()');
    const rows = await fresh.stores.accounts.findAccounts([userId]);
    const linking = accounts({ oidcLink: 'username', oidcAdminGroup: 'crew' });
    await assert.rejects(linking.resolveAccount(ADA, ''), /disabled|suspended/);
    assert.deepEqual(await fresh.stores.accounts.findAccounts([userId]), rows);
    assert.equal(await fresh.stores.signIn.hasProviderAccount(userId), false);
  });

  it('derive usernames from the names that the provider supplies', () => {
    const named = (more: Partial<ProviderUser>): string =>
      deriveUsername({ ...ADA, username: '', displayName: '', ...more });
    assert.equal(named({ username: 'Ada.Lund@example.org' }), 'ada.lund');
    assert.equal(named({ username: 'al', email: 'ada@example.org' }), 'ada');
    assert.equal(named({ displayName: 'Jörg Weiß' }), 'jorg.weiss');
    assert.equal(named({ displayName: '山田' }), 'person');
    assert.equal(named({ username: 'x'.repeat(80) }).length, 50);
  });
});
