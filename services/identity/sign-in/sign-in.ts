/**
 * Implements sign-in methods other than a plain password. Each method consists of one or more steps, and the last step
 * creates the session.
 */
import { randomBytes } from 'node:crypto';
import { ParleyError } from '../../../core/errors.ts';
import { decodeUuid } from '../../../core/ids.ts';
import type { AccountActs } from '../account-acts.ts';
import type { Accounts } from '../accounts.ts';
import type { Caller, Origin, SignedIn } from '../contract.ts';
import type { IdentityStores } from '../ports.ts';
import type { Sessions } from '../sessions.ts';
import { mustBeCode } from './codes.ts';
import type {
  ContinueRequest,
  Entered,
  OwnWays,
  PasskeyAsked,
  ProviderPage,
  SignInService,
  SignInWays,
} from './contract.ts';
import { factorAddedText } from './email-texts.ts';
import {
  ForgottenPasswords,
  type ForgottenRequest,
  type ResetRequest,
} from './forgotten-passwords.ts';
import type { NewcomerRules } from './newcomers.ts';
import { OwnEmail, type SetEmailRequest } from './own-email.ts';
import { pageOf, type Pages } from './pages.ts';
import { ProviderAccounts, type ProviderRules } from './provider-accounts.ts';
import type { FollowGroups, Provider } from './provider.ts';
import type { SignInTools } from './sign-in-tools.ts';
import type { FactorStep, NewcomerStep, PasskeyStep, ProviderStep } from './steps.ts';
import type { AddFactorRequest, FactorRules, NewFactor } from './second-factors.ts';

export interface SignInRules extends Pages, ProviderRules, NewcomerRules, FactorRules {
  readonly passwords: 'on' | 'off';
  readonly oidcName: string;
}

interface SignInParts extends SignInTools {
  readonly accounts: Accounts;
  readonly sessions: Pick<Sessions, 'revoke'>;
  readonly acts: AccountActs;
  readonly stores: IdentityStores;
  /** Undefined if no provider is configured. */
  readonly provider: Provider | undefined;
  readonly followGroups?: FollowGroups | undefined;
  readonly rules: SignInRules;
}

const SECRET_BYTES = 32;

export class SignIn implements SignInService {
  readonly #parts: SignInParts;
  readonly #providerAccounts: ProviderAccounts;
  readonly #ownEmail: OwnEmail;
  readonly #forgotten: ForgottenPasswords;

  constructor(parts: SignInParts) {
    const { stores, acts, clock, rules } = parts;
    const { signIn: store, accounts: accountStore, administration: roles } = stores;
    this.#parts = parts;
    this.#providerAccounts = new ProviderAccounts({
      accounts: accountStore,
      store,
      roles,
      clock,
      onRole: (userId, role) => acts.roleOf(userId, role),
      onMade: (userId) => acts.signedUp(userId, { address: 'provider' }),
      revokeSessions: (userId) => parts.sessions.revoke({ userId }),
      onSessionsRevoked: (userId, cause) => acts.providerEndedSessions(userId, cause),
      rules,
    });
    this.#ownEmail = new OwnEmail({ ...parts, store });
    const { publicUrl } = rules;
    this.#forgotten = new ForgottenPasswords({ ...parts, store, accountStore, publicUrl });
  }

  async signInWays(): Promise<SignInWays> {
    const { provider, rules, codes } = this.#parts;
    return {
      passwords: rules.passwords === 'on',
      ...(provider === undefined ? {} : { provider: { name: rules.oidcName } }),
      emails: codes.isOffered,
      signupDomains: rules.signupDomains,
    };
  }

  async beginProvider(request: { readonly returnUrl: string }): Promise<ProviderPage> {
    const { steps, rules } = this.#parts;
    const returnUrl = pageOf(request.returnUrl, rules);
    const secrets = { state: secret(), nonce: secret(), verifier: secret() };
    const url = await this.#provider().page(returnUrl, secrets);
    return { url, ticket: await steps.begin({ is: 'provider', returnUrl, secrets }) };
  }

  async beginPasskey(): Promise<PasskeyAsked> {
    const { steps, passkeys, rules } = this.#parts;
    if (rules.passwords === 'off')
      throw new ParleyError('FEATURE_DISABLED', 'this server requires single sign-on', {
        feature: 'passwords',
      });
    const { challenge, options } = await passkeys.ask([]);
    return { options, ticket: await steps.begin({ is: 'passkey', challenge }) };
  }

  async continueSignIn(request: ContinueRequest, origin: Origin): Promise<Entered> {
    const { steps, acts } = this.#parts;
    const kinds = ['provider', 'newcomer', 'factor', 'passkey'] as const;
    const step = await steps.try(request.ticket, kinds);
    const about = step.is === 'factor' ? step.userId : '';
    return acts.enter({ way: step.is, about }, origin, this.#next(step, request, origin));
  }

  async #next(
    step: ProviderStep | NewcomerStep | FactorStep | PasskeyStep,
    request: ContinueRequest,
    origin: Origin,
  ): Promise<Entered> {
    if (step.is === 'factor') return this.#withFactor(step, request);
    const signedIn = await (step.is === 'provider'
      ? this.#fromProvider(step, request)
      : step.is === 'newcomer'
        ? this.#newcomer(step, request, origin)
        : this.#withPasskey(step, request));
    return { ...signedIn, recoveryCodes: [] };
  }

  async #withFactor(step: FactorStep, request: ContinueRequest): Promise<Entered> {
    const { steps, accounts, factors } = this.#parts;
    const row = await accounts.account(step.userId);
    if (row.passwordHash !== step.passwordHash)
      throw new ParleyError(
        'STEP_EXPIRED',
        'the password was changed in the meantime: sign in again',
      );
    const recoveryCodes = await factors.prove(step, row, request);
    await steps.done(request.ticket);
    return { ...(await accounts.signInTo(row, request.device)), recoveryCodes };
  }

  async #withPasskey({ challenge }: PasskeyStep, request: ContinueRequest): Promise<SignedIn> {
    const { steps, accounts, factors } = this.#parts;
    const { userId } = await factors.ownerOf(request.passkey, challenge);
    await steps.done(request.ticket);
    return accounts.signInTo(await accounts.account(userId), request.device);
  }

  async #fromProvider(step: ProviderStep, request: ContinueRequest): Promise<SignedIn> {
    const { steps, accounts } = this.#parts;
    // Consume the step before calling the provider, which also accepts its response only once.
    await steps.done(request.ticket);
    const returned = new URL(step.returnUrl);
    returned.search = queryOf(request.returnedUrl);
    const person = await this.#provider().person(returned.href, step.secrets);
    const turnedAway = await this.#providerAccounts.turnAway(person);
    if (turnedAway !== undefined) await this.#parts.followGroups?.(turnedAway, []);
    const row = await this.#providerAccounts.accountOf(person, request.inviteCode);
    // Sign in first, because signing in rejects suspended accounts, and they must not be added to any group.
    const signedIn = await accounts.signInTo(row, request.device);
    if (person.groups !== undefined) await this.#parts.followGroups?.(row.userId, person.groups);
    return signedIn;
  }

  async #newcomer(
    step: NewcomerStep,
    { ticket, code, device }: ContinueRequest,
    origin: Origin,
  ): Promise<SignedIn> {
    const { steps, accounts, stores } = this.#parts;
    mustBeCode(code, step.code);
    await steps.done(ticket);
    const row = await accounts.signUpNow(step, origin);
    await stores.signIn.setEmail(row.userId, step.email);
    return accounts.signInWithPassword(row, device);
  }

  async forgotPassword(request: ForgottenRequest, origin: Origin): Promise<void> {
    this.#forgotten.ask(request, origin);
  }

  resetForgotten(request: ResetRequest, origin: Origin): Promise<SignedIn> {
    const signedIn = this.#forgotten.reset(request, origin);
    return this.#parts.acts.enter({ way: 'forgotten' }, origin, signedIn);
  }

  async ownWays({ userId }: Caller): Promise<OwnWays> {
    const { accounts, stores, rules } = this.#parts;
    const { passwordHash } = await accounts.account(userId);
    const factors = await stores.factors.listFactors(userId);
    return {
      email: (await stores.signIn.findEmail(userId)) ?? '',
      hasPassword: passwordHash !== '' && rules.passwords === 'on',
      factors: factors.map(({ factorId, name, proof, createTimeMs, useTimeMs = 0 }) => ({
        ...{ factorId, name, createTimeMs, useTimeMs, kind: proof.kind },
      })),
      recoveryCodesLeft: await stores.factors.countRecoveryCodes(userId),
    };
  }

  setEmail(caller: Caller, request: SetEmailRequest): Promise<string> {
    return this.#ownEmail.set(caller, request);
  }

  async confirmEmail(
    caller: Caller,
    request: { readonly ticket: string; readonly code: string },
  ): Promise<void> {
    await this.#ownEmail.confirm(caller, request);
    this.#parts.acts.changedSignIn(caller, 'email.changed');
  }

  async beginFactor(
    caller: Caller,
    { kind, password }: { readonly kind: string; readonly password: string },
  ): Promise<NewFactor> {
    const { accounts, factors } = this.#parts;
    return factors.begin(await accounts.mustBeOwner(caller, password), kind);
  }

  async addFactor(caller: Caller, request: AddFactorRequest): Promise<readonly string[]> {
    const { factors, acts } = this.#parts;
    const codes = await factors.add(caller, request);
    acts.changedSignIn(caller, 'factor.added');
    this.#notifyFactorAdded(caller);
    return codes;
  }

  #notifyFactorAdded({ userId }: Caller): void {
    const { accounts, stores, codes, background, host } = this.#parts;
    if (!codes.isOffered) return;
    background('sending the notice of a new two-factor method', async () => {
      const to = await stores.signIn.findEmail(userId);
      if (to === undefined) return;
      const { username } = await accounts.account(userId);
      await codes.deliver({ to, ...factorAddedText(username, host) }, userId);
    });
  }

  async removeFactor(
    caller: Caller,
    { factorId, password }: { readonly factorId: string; readonly password: string },
  ): Promise<void> {
    const { accounts, factors, acts } = this.#parts;
    if (decodeUuid(factorId) === undefined)
      throw new ParleyError('BAD_ID', 'factorId is not a UUID', { field: 'factorId' });
    await accounts.mustBeOwner(caller, password);
    await factors.remove(caller.userId, factorId);
    acts.changedSignIn(caller, 'factor.removed');
  }

  async newRecoveryCodes(caller: Caller, password: string): Promise<readonly string[]> {
    const { accounts, factors, stores, acts } = this.#parts;
    await accounts.mustBeOwner(caller, password);
    if ((await stores.factors.listFactors(caller.userId)).length === 0)
      throw new ParleyError(
        'BAD_FIELD',
        'recovery codes require two-factor authentication to be set up',
      );
    const codes = await factors.newCodes(caller.userId);
    acts.changedSignIn(caller, 'recovery-codes.changed');
    return codes;
  }

  #provider(): Provider {
    const { provider } = this.#parts;
    if (provider !== undefined) return provider;
    throw new ParleyError('FEATURE_DISABLED', 'single sign-on is not configured on this server', {
      feature: 'provider',
    });
  }
}

function secret(): string {
  return randomBytes(SECRET_BYTES).toString('base64url');
}

/** The provider's response is in the query string, so the rest of the URL is ignored. */
function queryOf(returnedUrl: string): string {
  const begin = returnedUrl.indexOf('?');
  return begin < 0 ? '' : (returnedUrl.slice(begin).split('#')[0] ?? '');
}
