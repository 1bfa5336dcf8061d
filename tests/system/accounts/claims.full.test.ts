// @gate
// @group identity
// @no-rerun
import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'mocha';
import { listMailAdvice } from '../../../admin/health/mail-advice.ts';
import { ParleyError } from '../../../core/errors.ts';
import type { UserId } from '../../../core/ids.ts';
import { CircuitBreaker } from '../../../platform/outbound/circuit-breaker.ts';
import { Administration } from '../../../services/accounts/identity/users/administration.ts';
import type { ImportedUser } from '../../../services/accounts/identity/users/imported-users.ts';
import {
  toProviderUser,
  type Claims,
} from '../../../services/accounts/identity/sign-in/sso/open-id-claims.ts';
import {
  MailError,
  type Email,
  type MailFailure,
} from '../../../services/accounts/identity/sign-in/email.ts';
import { CLIENT_ORIGIN, PASSWORD, useFreshIdentity } from './identity-setup.ts';
import { toCaller } from './identity-fixture.ts';

const ANN = { key: 'U1', username: 'ann', displayName: 'Ann', bot: false, gone: false };
const EMAIL = 'ann@example.org';

describe('the invitations of imported accounts on PostgreSQL', () => {
  const fixture = useFreshIdentity();
  let administration: Administration;
  let userId: UserId;
  let sent: Email[];
  /** Runs while the mail server has not answered yet. */
  let whileSending: () => Promise<unknown>;

  async function importAnn(profile: Partial<ImportedUser>, source = 'slack') {
    const people = [{ ...ANN, ...profile }];
    const [account] = (await administration.importUsers({ source, people, existing: 'same' }))
      .accounts;
    assert.ok(account);
    return account;
  }

  beforeEach(async () => {
    sent = [];
    whileSending = async () => undefined;
    administration = new Administration({
      ...{ stores: fixture.stores, passwords: fixture.bench.passwords, clock: fixture.node.clock },
      ...{ onRevoked: () => undefined, clearFailures: () => undefined, erasedMs: 1000 },
      mailer: { send: async (email) => void (await whileSending(), sent.push(email)) },
      publicUrl: 'https://chat.example',
    });
    ({ userId } = await importAnn({ email: EMAIL, title: 'CTO' }));
  });

  const mail = async (resend = false): Promise<string | undefined> =>
    (
      await administration.claims.mail({
        userIds: [userId],
        resend,
        language: '',
        workspaceName: '',
      })
    )[0]?.outcome;
  const readCode = (at: number): string => /invite=([\w-]+)/.exec(sent[at]?.text ?? '')?.[1] ?? '';
  const claim = (inviteCode = '') =>
    fixture.node.identity.signUp(
      { username: 'ann', password: PASSWORD, inviteCode },
      CLIENT_ORIGIN,
    );
  const query = (text: string) => fixture.bench.query(fixture.target, text);

  it('stores the address encrypted and unverified, and erases it with the account', async () => {
    await mail();
    const [row] = await query('select encrypted_email from account_claims');
    assert.ok(
      Buffer.isBuffer(row?.['encrypted_email']) && !row['encrypted_email'].includes('example'),
    );
    assert.deepEqual(await fixture.stores.signIn.findUsersByEmail(EMAIL, 1), []);
    await administration.privacy.erase(userId, { operator: '', messages: false });
    await fixture.stores.erasures.eraseAccount(userId, { keepsName: false });
    await importAnn({ email: EMAIL });
    const rows = 'select user_id from account_claims union all select user_id from signup_codes';
    assert.deepEqual(await query(rows), []);
  });

  it('keeps a corrected address, and ignores the address in an export from another source', async () => {
    await administration.claims.setEmail(userId, '');
    await importAnn({ email: 'other@example.org' }, 'mattermost');
    assert.equal(await mail(), 'no_address');
    await administration.claims.setEmail(userId, 'new@example.org');
    await importAnn({ email: EMAIL });
    await mail();
    assert.deepEqual(
      sent.map(({ to }) => to),
      ['new@example.org'],
    );
  });

  it('sends one email for concurrent calls, and resends after a minute', async () => {
    whileSending = async () => assert.equal(await mail(true), 'already_sent');
    assert.equal(await mail(), 'sent');
    whileSending = async () => undefined;
    fixture.node.clock.skip(61_000);
    assert.deepEqual([await mail(), await mail(true), sent.length], ['already_sent', 'sent', 2]);
    await claim(readCode(0));
    assert.equal(await fixture.stores.signIn.findEmail(userId), EMAIL);
  });

  it('invalidates a link that is being sent when the address changes', async () => {
    whileSending = () => administration.claims.setEmail(userId, 'new@example.org');
    await mail();
    await assert.rejects(claim(readCode(0)), ParleyError);
    assert.equal((await administration.claims.list('', 1))[0]?.state, 'new');
  });

  it('does not let a link set the password of an account that uses single sign-on', async () => {
    const [code] = await administration.claims.createCodes([userId]);
    await fixture.stores.signIn.linkProviderAccount('subject', userId);
    await assert.rejects(claim(code), ParleyError);
    assert.deepEqual(await administration.claims.createCodes([userId]), ['']);
    assert.equal((await administration.claims.summarize()).arrived, 1);
  });

  it('does not revive a link when the account is unlinked from single sign-on', async () => {
    await mail();
    await fixture.stores.signIn.linkProviderAccount('subject', userId);
    await administration.signIn.unlink(userId);
    await assert.rejects(claim(readCode(0)), ParleyError);
    assert.equal(await mail(true), 'no_address');
  });

  it('creates no account if the username in a link is changed', async () => {
    const [inviteCode = ''] = await administration.claims.createCodes([userId]);
    const request = { username: 'annie', password: PASSWORD, inviteCode };
    await assert.rejects(fixture.node.identity.signUp(request, CLIENT_ORIGIN), /existing account/);
    await claim(inviteCode);
  });

  it('emails no sign-up link to an imported user', async () => {
    const request = { emails: [`${EMAIL},`, 'zoe@example.org'], language: '', allowPartial: false };
    const { invites } = await administration.invitations.mail(request);
    assert.match(invites[0]?.trouble ?? '', /imported account/);
    assert.deepEqual(
      sent.map(({ to }) => to),
      ['zoe@example.org'],
    );
  });

  describe('the queue', () => {
    const queue = (...userIds: string[]) =>
      administration.claims.queue({
        userIds,
        resend: false,
        language: 'de',
        workspaceName: 'Nord',
      });
    async function sendNext(failure?: MailFailure): Promise<unknown> {
      whileSending = async () => failure && Promise.reject(new MailError(failure, 'the reply'));
      const result = await administration.invitations.mailNext();
      return result instanceof MailError ? result.failure : result;
    }

    for (const failure of ['rejected', 'deferred', 'throttled', 'unavailable'] as const)
      it(`continues with the next person if an email is ${failure}`, async () => {
        await queue(userId);
        await queue(
          (await importAnn({ key: 'U2', username: 'bob', email: 'bob@example.org' })).userId,
        );
        await sendNext(failure);
        const ann = await fixture.stores.claims.find(userId);
        assert.deepEqual(
          [ann?.mailExplanation, ann?.queued],
          ['the reply', failure !== 'rejected'],
        );
        await sendNext();
        await Promise.all([sendNext(), sendNext()]);
        const retried = failure === 'throttled' || failure === 'unavailable' ? [EMAIL] : [];
        assert.deepEqual(
          sent.map(({ to }) => to),
          ['bob@example.org', ...retried],
        );
        assert.match(sent[0]?.subject ?? '', /Konto bei Nord/);
      });

    it('reports a deferred email to doctor, and sends it a day after the fourth retry', async () => {
      await queue(userId);
      let tries = 0;
      while ((await sendNext('deferred')) !== undefined && ++tries < 9)
        await query(`update signup_codes set mail_due_at = mail_due_at - interval '15 minutes'`);
      assert.equal(tries, 5);
      const listNotes = () => listMailAdvice(fixture.stores.database, { mailNotifications: 'on' });
      assert.match((await listNotes()).join(), new RegExp(`invitations for 1 user .${userId}`));
      await query(`update signup_codes set mail_due_at = mail_due_at - interval '1 day'`);
      assert.deepEqual([await sendNext(), await listNotes()], ['sent', []]);
    });

    it('stops retrying a deferred email after 30 days, not counting an outage', async () => {
      await queue(userId);
      await query('update signup_codes set mail_deferrals = 33');
      const queued = [];
      for (const failure of ['deferred', 'unavailable', 'deferred'] as const) {
        await query('update signup_codes set mail_due_at = now()');
        await sendNext(failure);
        queued.push((await fixture.stores.claims.find(userId))?.queued);
      }
      assert.deepEqual(queued, [true, true, false]);
    });

    it('postpones an email without an attempt during an outage', async () => {
      await queue(userId);
      const breaker = new CircuitBreaker({ monotonicMs: () => 0 });
      breaker.begin('another email')('outage', 3_600_000);
      await administration.invitations.mailNext(breaker);
      assert.deepEqual([await sendNext(), sent], [undefined, []]);
      await query(`update signup_codes set mail_due_at = mail_due_at - interval '1 hour'`);
      assert.equal(await sendNext(), 'sent');
    });

    it('does not make a new user wait for an import', async () => {
      const bob = await importAnn({ key: 'U2', username: 'bob', email: 'bob@example.org' });
      await queue(userId, bob.userId);
      const emails = ['zoe@example.org', 'kim@example.org'];
      await administration.invitations.mail({
        emails,
        language: '',
        allowPartial: false,
        queue: true,
      });
      while (await sendNext());
      assert.deepEqual(
        sent.map(({ to }) => to.slice(0, 3)),
        ['zoe', 'ann', 'kim', 'bob'],
      );
    });

    it('sends one email if a queued or deferred person is queued again', async () => {
      await queue(userId);
      await sendNext('deferred');
      assert.deepEqual([await queue(userId), await queue(userId)], [1, 1]);
      assert.deepEqual(
        [await sendNext(), await sendNext(), await queue(userId)],
        ['sent', undefined, 0],
      );
      await claim(readCode(0));
    });

    it('drops the email of a disabled account', async () => {
      await queue(userId);
      await administration.disable(userId);
      assert.equal(await sendNext(), undefined);
    });

    it('drops the email after a revocation, a new address or the arrival', async () => {
      const { claims } = administration;
      for (const end of [
        () => claims.revoke(userId),
        () => claims.setEmail(userId, 'new@example.org'),
        async () => claim((await claims.createCodes([userId]))[0]),
      ]) {
        assert.equal(await queue(userId), 1);
        await end();
        await sendNext();
        assert.deepEqual([sent, (await claims.summarize()).queued], [[], 0]);
      }
    });
  });

  describe('the queue for new users', () => {
    const [ZOE, KIM] = ['zoe@example.org', 'kim@example.org'];
    const queue = async (...emails: string[]) =>
      (
        await administration.invitations.mail({
          emails,
          language: '',
          allowPartial: false,
          queue: true,
        })
      ).invites;
    const list = async () =>
      (await administration.listInvites({ after: '', limit: 0, hasEmail: true })).items;
    const listStored = () =>
      query(
        'select from signup_codes where coalesce(encrypted_email, email_hash, encrypted_content) is not null',
      );
    function sendNext(failure?: MailFailure): Promise<unknown> {
      whileSending = async () => failure && Promise.reject(new MailError(failure, 'the reply'));
      return administration.invitations.mailNext();
    }

    for (const failure of ['rejected', 'deferred', 'throttled', 'unavailable'] as const)
      it(`reports an email that is ${failure}, continues, and sends it once if it is entered again`, async () => {
        await queue(ZOE, KIM);
        await sendNext(failure);
        const zoe = (await list()).find(({ email }) => email === ZOE);
        assert.deepEqual(
          [zoe?.mailState, zoe?.mailExplanation],
          [failure === 'rejected' ? failure : 'retrying', 'the reply'],
        );
        const notes = await listMailAdvice(fixture.stores.database, { mailNotifications: 'off' });
        assert.match(notes.join(), /invitations for 1 new user/);
        await sendNext();
        await queue(ZOE);
        await Promise.all([sendNext(), sendNext()]);
        assert.deepEqual(
          sent.map(({ to }) => to),
          [KIM, ZOE],
        );
        assert.deepEqual(
          (await list()).map(({ mailState }) => mailState),
          ['sent', 'sent'],
        );
        assert.deepEqual(
          await query('select from signup_codes where encrypted_content is not null'),
          [],
        );
      });

    it('sends the same link after a lease ends, and deletes the address on sign-up and erasure', async () => {
      await queue(ZOE);
      const abandoned = await fixture.stores.inviteQueue.takeQueued(false);
      assert.equal(await sendNext(), undefined);
      await query(`update signup_codes set mail_due_at = mail_due_at - interval '30 s'`);
      await sendNext();
      assert.deepEqual(sent, [abandoned?.email]);
      const request = { username: 'zoe', inviteCode: readCode(0), password: PASSWORD };
      const { tokens } = await fixture.node.identity.signUp(request, CLIENT_ORIGIN);
      await fixture.stores.signIn.setEmail(tokens.userId, ZOE);
      assert.deepEqual(await listStored(), []);
      await queue(ZOE);
      await fixture.stores.erasures.eraseAccount(tokens.userId, { keepsName: false });
      assert.deepEqual(await listStored(), []);
    });

    it('does not retry an email that was revoked during a send', async () => {
      await queue(ZOE);
      whileSending = async () => {
        await administration.revokeInvite((await list())[0]?.inviteId ?? '');
        throw new MailError('throttled', 'the reply');
      };
      await administration.invitations.mailNext();
      assert.deepEqual([await sendNext(), await listStored()], [undefined, []]);
    });

    it('deletes an old address unless its email is still queued', async () => {
      await queue(ZOE, KIM);
      await sendNext();
      await query(`update signup_codes set created_at = created_at - interval '31 days'`);
      await fixture.node.identity.maintain();
      assert.deepEqual(
        (await list()).map(({ email }) => email),
        [KIM],
      );
    });

    it('names the addresses that do not fit', async () => {
      await query(`insert into signup_codes (code_hash, email_hash, uses_left, created_at, mail_due_at)
        select int4send(i), int4send(i), 1, now(), now() from generate_series(1, 499) i`);
      const [zoe, kim] = await queue(ZOE, KIM);
      assert.equal(zoe?.trouble, '');
      assert.match(kim?.trouble ?? '', /500 invitations are waiting/);
    });
  });

  describe('single sign-on', () => {
    const VERIFIED = { email: 'Ann@example.org', email_verified: true };
    const GOOGLE = { ...VERIFIED, iss: 'https://accounts.google.com' };
    const ENTRA = {
      iss: 'https://login.microsoftonline.com/tenant/v2.0',
      preferred_username: EMAIL,
    };
    const AUTHENTIK = { email: EMAIL, email_verified: false, preferred_username: 'a.lee' };
    const confirm = () => administration.claims.confirm([userId]);
    const createCode = async (id = userId) => (await administration.claims.createCodes([id]))[0];

    async function signIn(
      claims: Claims,
      inviteCode = '',
      oidcLink: 'email' | 'off' | 'username' = 'email',
    ): Promise<string> {
      const { bench, stores } = fixture;
      const issuer = typeof claims['iss'] === 'string' ? claims['iss'] : 'https://login.example';
      bench.providerPerson = toProviderUser(
        { sub: '1', ...claims },
        { issuer, groupsClaim: '', trustedEmailDomains: [] },
      );
      const { identity } = await bench.createNodeOnPool(stores, {
        oidcLink,
        publicUrl: 'https://chat.example',
      });
      const returnUrl = 'https://chat.example/sign-in';
      const { ticket } = await identity.signIn.beginProvider({ returnUrl });
      const request = {
        ticket,
        inviteCode,
        returnedUrl: `${returnUrl}?code=1`,
        code: '',
        passkey: '',
      };
      return identity.signIn.continueSignIn(request, CLIENT_ORIGIN).then(
        ({ user }) => (user.userId === userId ? 'imported' : 'new'),
        (error: ParleyError) => (error.details['imported'] ? 'refused' : error.message),
      );
    }

    for (const [name, claims] of Object.entries({
      Google: { ...GOOGLE, hd: 'example.org' },
      'Entra ID': { ...ENTRA, email: EMAIL, xms_edov: true },
      Okta: { ...VERIFIED, preferred_username: EMAIL },
      Keycloak: { ...VERIFIED, preferred_username: 'ann' },
      'Authentik with its scope mapping': { ...AUTHENTIK, ...VERIFIED },
    }))
      it(`opens the account once its address is confirmed: ${name}`, async () => {
        assert.equal(await signIn(claims), 'refused');
        await confirm();
        assert.deepEqual(await Promise.all([signIn(claims), signIn(claims)]), [
          'imported',
          'imported',
        ]);
        assert.equal((await fixture.stores.signIn.findEmail(userId))?.toLowerCase(), EMAIL);
        assert.equal((await query('select from users')).length, 1);
      });

    for (const [name, claims] of Object.entries({
      'a personal Google account': GOOGLE,
      'Entra ID': ENTRA,
      Authentik: AUTHENTIK,
    }))
      it(`needs the link if the address is unverified: ${name}`, async () => {
        await confirm();
        const code = await createCode();
        assert.equal(await signIn(claims), 'refused');
        assert.equal(await signIn(claims, `${userId}-guessed`), 'refused');
        assert.equal(await signIn(claims, code, 'off'), 'imported');
        assert.equal(await signIn({ sub: '2' }, code), 'refused');
        assert.equal(await fixture.stores.signIn.findEmail(userId), undefined);
      });

    it('refuses a link that is suspended or has expired', async () => {
      const creatorId = (await fixture.signUp('olga')).tokens.userId;
      await administration.setRole(creatorId, 'admin');
      const [code] = await administration.claims.createCodes([userId], creatorId);
      await query(`insert into provider_accounts (subject_hash, user_id, is_locked)
        select 'olga', user_id, true from users where role = 'admin'`);
      assert.equal(await signIn(AUTHENTIK, code), 'refused');
      await query(
        'update provider_accounts set is_locked = false; update signup_codes set expires_at = now()',
      );
      assert.equal(await signIn(AUTHENTIK, code), 'refused');
      await query(`update signup_codes set expires_at = now() + interval '1 hour'`);
      assert.equal(await signIn(AUTHENTIK, code), 'imported');
    });

    it('links by address only with PARLEY_OIDC_LINK=email, also for an import by 0.4.0', async () => {
      await query('update account_claims set email_hash = null');
      await confirm();
      assert.equal(await signIn(VERIFIED, '', 'off'), 'refused');
      assert.equal(await signIn(VERIFIED, '', 'username'), 'refused');
      assert.equal(await signIn(VERIFIED), 'imported');
    });

    for (const [name, change] of Object.entries({
      'the invitation is revoked': () => administration.claims.revoke(userId),
      'the address is edited': () => administration.claims.setEmail(userId, 'ANN@example.org'),
      'the account is disabled': () => fixture.stores.administration.setDisabled(userId, 1),
      'the account has a password': async () => claim(await createCode()),
      'a password is being set': () =>
        createCode().then(() => query('update signup_codes set uses_left = 0')),
      'two accounts share it': () => importAnn({ key: 'U2', username: 'bob', email: EMAIL }),
    }))
      it(`refuses a confirmed address if ${name}`, async () => {
        await confirm();
        await change();
        assert.equal(await signIn(VERIFIED), 'refused');
      });

    it('refuses an address that only folds to the confirmed one', async () => {
      await administration.claims.setEmail(userId, 'kim@example.org');
      await confirm();
      assert.equal(await signIn({ ...VERIFIED, email: '\u212aim@example.org' }), 'refused');
    });

    it('ignores a colleague’s link', async () => {
      const code = await createCode((await importAnn({ key: 'U2', username: 'bob' })).userId);
      assert.equal(await signIn(VERIFIED, code), 'refused');
    });

    it('refuses an emailed link that was forwarded to a colleague without an account', async () => {
      await mail();
      assert.equal(
        await signIn({ ...VERIFIED, sub: '2', email: 'bob@example.org' }, readCode(0)),
        'refused',
      );
      assert.equal(
        await signIn({ ...VERIFIED, email: 'ann@renamed.example' }, readCode(0)),
        'imported',
      );
    });

    it('reports a possible second account, whose erasure lets the link open the right one', async () => {
      const stranger = { ...GOOGLE, email: 'lee@new.example', name: 'A. Lee' };
      const { claims } = administration;
      assert.equal(await signIn(stranger), 'new');
      assert.equal((await fixture.node.identity.signIn.getSignInMethods()).hasUnclaimed, true);
      assert.deepEqual((await claims.summarize()).newcomers, ['A. Lee (lee)']);
      const second = await administration.user('lee');
      await fixture.stores.erasures.eraseAccount(second.userId, { keepsName: false });
      assert.equal(await signIn(stranger, await createCode()), 'imported');
      await fixture.signUp('zoe');
      assert.deepEqual(
        [(await claims.summarize()).newcomers, await fixture.stores.claims.hasAwaited()],
        [[], false],
      );
    });

    it('admits newcomers, but a namesake only with a single-use sign-up link', async () => {
      const { identity } = fixture.node;
      const namesake = { ...VERIFIED, email: 'ann@other.example' };
      assert.equal(await signIn({ sub: '2', email: 'zoe@example.org' }), 'new');
      assert.equal(await signIn(namesake, await identity.createSignupCode(30)), 'refused');
      assert.equal(await signIn(namesake, await identity.createSignupCode(1)), 'new');
    });
  });

  describe('a link that 0.3.0 created', () => {
    let code: string | undefined;

    beforeEach(async () => {
      [code] = await administration.claims.createCodes([userId]);
      await query('update signup_codes set user_id = null');
      await query('delete from account_claims');
    });

    it('claims its account', async () => {
      await claim(code);
    });

    it('ends when the invitation is revoked, while a new link works', async () => {
      await administration.claims.revoke(userId);
      const [next] = await administration.claims.createCodes([userId]);
      await assert.rejects(claim(code), ParleyError);
      await claim(next);
    });

    it('ends with single sign-on, also after the account is unlinked', async () => {
      await fixture.stores.signIn.linkProviderAccount('subject', userId);
      await assert.rejects(claim(code), ParleyError);
      await administration.signIn.unlink(userId);
      await assert.rejects(claim(code), ParleyError);
    });
  });

  it('does not let a link set the password of a disabled account', async () => {
    await mail();
    await fixture.stores.administration.setDisabled(userId, 1);
    await assert.rejects(claim(readCode(0)), ParleyError);
    await fixture.stores.administration.setDisabled(userId, undefined);
    assert.equal((await administration.claims.summarize()).arrived, 0);
    await claim(readCode(0));
  });

  it('does not restore an address that an admin removed', async () => {
    await administration.claims.setEmail(userId, '');
    await importAnn({ email: EMAIL });
    assert.equal(await mail(), 'no_address');
  });

  it('keeps the ten newest downloaded links, and the emailed one', async () => {
    await mail();
    for (let i = 0; i < 12; i++) {
      fixture.node.clock.skip(1000);
      await administration.claims.createCodes([userId]);
    }
    assert.equal((await query('select from signup_codes')).length, 11);
    await claim(readCode(0));
  });

  it('does not restore a title that the user removed', async () => {
    const result = await claim((await administration.claims.createCodes([userId]))[0]);
    assert.equal(result.user.title, 'CTO');
    await fixture.node.identity.updateMe(toCaller(result.tokens), { title: null });
    assert.equal((await importAnn({ title: 'CTO' })).needsPhoto, false);
    const [row] = await fixture.stores.accounts.findAccounts([userId]);
    assert.deepEqual(row?.details, {});
  });
});
