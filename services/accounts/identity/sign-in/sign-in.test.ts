import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { VirtualTime } from '../../../../core/testing/virtual-time.ts';
import type { AuditEvent } from '../../audit/contract.ts';
import { AccountAudit } from '../users/account-audit.ts';
import { buildAccountRow, type Accounts } from '../users/accounts.ts';
import type { PgStores } from '../pg-stores.ts';
import type { Caller } from '../contract.ts';
import { wrongCodeError } from './codes.ts';
import type { Email } from './email.ts';
import type { TwoFactorService } from './two-factor.ts';
import { SignIn } from './sign-in.ts';
import type { Steps } from './steps.ts';

describe('adding a 2FA method', () => {
  it('notifies the account’s email address', async () => {
    const row = buildAccountRow({ username: 'ann', displayName: '', passwordHash: 'hash' }, 1);
    const sent: Email[] = [];
    const tasks: Promise<void>[] = [];
    const signIn = new SignIn({
      stores: { signIn: { findEmail: async () => 'ann@example.org' } },
      acts: { recordSignInChange: () => undefined },
      accounts: { getAccount: async () => row },
      factors: { add: async () => [] },
      codes: { isOffered: true, deliver: async (email: Email) => void sent.push(email) },
      background: (_name: string, work: () => Promise<void>) => void tasks.push(work()),
      host: 'chat.example.org',
      rules: {},
    } as unknown as ConstructorParameters<typeof SignIn>[0]);
    const request = { ticket: 'ticket', name: '', code: '1', passkey: '' };
    await signIn.addFactor({ userId: row.userId } as Caller, request);
    await Promise.all(tasks);
    assert.deepEqual(
      sent.map(({ to, subject }) => [to, subject]),
      [['ann@example.org', 'A two-factor method was added to your account at chat.example.org']],
    );
  });
});

describe('sign-in steps', () => {
  it('log wrong 2FA guesses after a correct password under the account', async () => {
    const row = buildAccountRow({ username: 'ann', displayName: '', passwordHash: 'hash' }, 1);
    const noted: AuditEvent[] = [];
    const clock = new VirtualTime();
    const stores = {} as PgStores;
    const audit = { enqueue: (act: AuditEvent) => void noted.push(act) };
    const signIn = new SignIn({
      stores,
      clock,
      acts: new AccountAudit({ audit, accounts: stores.accounts, clock }),
      accounts: { getAccount: () => Promise.resolve(row) } as Partial<Accounts> as Accounts,
      steps: {
        attempt: () => Promise.resolve({ is: 'factor', userId: row.userId, passwordHash: 'hash' }),
      } as unknown as Steps,
      factors: {
        verify: () => Promise.reject(wrongCodeError()),
      } as Partial<TwoFactorService> as TwoFactorService,
      rules: {},
    } as unknown as ConstructorParameters<typeof SignIn>[0]);
    const request = { ticket: 'ticket', returnedUrl: '', inviteCode: '', code: '1', passkey: '' };
    await assert.rejects(signIn.continueSignIn(request, { address: '203.0.113.7' }), {
      reason: 'CODE_WRONG',
    });
    assert.deepEqual(
      noted.map(({ act, about, outcome }) => [act, about, outcome]),
      [['sign-in.failed', row.userId, 'CODE_WRONG']],
    );
  });
});
