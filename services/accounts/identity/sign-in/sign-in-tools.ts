/** Dependencies shared by password sign-in and all other sign-in methods. */
import type { Clock } from '../../../../core/clock.ts';
import type { AuditLog } from '../../audit/contract.ts';
import type { PgStores } from '../pg-stores.ts';
import type { LoginThrottle } from '../passwords/login-throttle.ts';
import { ApprovalQueue } from './approval-queue.ts';
import { EmailCodes } from './email-codes.ts';
import type { Mailer } from './email.ts';
import { SignupPolicy, type GroupInvites, type SignupRules } from './signup-policy.ts';
import type { RedirectRules } from './redirects.ts';
import { Passkeys } from './passkeys.ts';
import { TwoFactorService, type FactorRules } from './two-factor.ts';
import { Steps } from './steps.ts';

export interface SignInTools {
  readonly steps: Steps;
  readonly codes: EmailCodes;
  readonly newcomers: SignupPolicy;
  readonly approvals: ApprovalQueue;
  readonly passkeys: Passkeys;
  readonly factors: TwoFactorService;
  readonly clock: Clock;
  /** Runs work in the background without awaiting it. */
  readonly background: (name: string, work: () => Promise<void>) => void;
  /** The server name used in emails and authenticator apps. */
  readonly host: string;
}

interface SignInToolsOptions extends GroupInvites {
  readonly stores: Pick<PgStores, 'signIn' | 'factors' | 'signupRequests'>;
  readonly audit: Pick<AuditLog, 'enqueue'>;
  readonly clock: Clock;
  readonly throttle: LoginThrottle;
  readonly mailer?: Mailer | undefined;
  readonly background: SignInTools['background'];
  readonly rules: SignupRules & FactorRules & RedirectRules;
}

export function createSignInTools(options: SignInToolsOptions): SignInTools {
  const { stores, clock, throttle, mailer, background, rules, getGroupInviteState } = options;
  const host = rules.publicUrl === '' ? 'Parley' : new URL(rules.publicUrl).host;
  const steps = new Steps(stores.signIn, clock);
  const codes = new EmailCodes({ steps, mailer, clock, host });
  const newcomers = new SignupPolicy({ codes, clock, rules, getGroupInviteState });
  const approvals = new ApprovalQueue({ ...options, store: stores.signupRequests });
  const passkeys = new Passkeys(rules);
  const store = stores.factors;
  const factors = new TwoFactorService({ store, steps, passkeys, throttle, clock, host, rules });
  return { steps, codes, newcomers, approvals, passkeys, factors, clock, background, host };
}
