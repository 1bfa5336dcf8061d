// @covers services/accounts/identity/claim services/accounts/identity/imported- services/accounts/identity/adapters/pg-claims
// @no-rerun
import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'mocha';
import { ParleyError } from '../../core/errors.ts';
import type { UserId } from '../../core/ids.ts';
import { Administration } from '../../services/accounts/identity/administration.ts';
import type { ImportedUser } from '../../services/accounts/identity/imported-users.ts';
import type { Email } from '../../services/accounts/identity/sign-in/email.ts';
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
