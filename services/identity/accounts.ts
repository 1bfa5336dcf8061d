/** Accounts: signing up, signing in, passwords. */
import { createHash, randomBytes } from 'node:crypto';
import type { Clock } from '../../core/clock.ts';
import { ParleyError } from '../../core/errors.ts';
import type { UserId } from '../../core/ids.ts';
import type { AccountActs } from './account-acts.ts';
import { rejectCommonPassword } from './common-passwords.ts';
import type {
  Caller,
  DeviceInput,
  LogInRequest,
  Origin,
  SignedIn,
  SignupMode,
  SignupTerms,
  SignUpRequest,
} from './contract.ts';
import type { Devices } from './devices.ts';
import { type KeyRotationStores, removeKeyHolders } from './key-rotation.ts';
import type { LoginThrottle } from './login-throttle.ts';
import { newUserId } from './new-ids.ts';
import type { AccountRow, AccountStore, Passwords } from './ports.ts';
import { userOf } from './profiles.ts';
import type { Sessions } from './sessions.ts';
import type { Newcomers } from './sign-in/newcomers.ts';
import type { SecondFactors } from './sign-in/second-factors.ts';
import type { ForgottenStep, NewcomerStep } from './sign-in/steps.ts';
import { checkName, checkPassword, checkUsername, passwordForms } from './text-rules.ts';

interface AccountParts {
  readonly store: AccountStore;
  readonly passwords: Passwords;
  readonly throttle: LoginThrottle;
  readonly sessions: Sessions;
  readonly devices: Devices;
  readonly keyStores: KeyRotationStores;
  readonly clock: Clock;
  readonly settings: { readonly signup: SignupMode; readonly oidcLink?: string };
  /** `off` means that users sign in through a provider. */
  readonly passwordsAre: 'on' | 'off';
  readonly newcomers: Newcomers;
  readonly factors: Pick<SecondFactors, 'demand'>;
  readonly acts: Pick<AccountActs, 'signedUp'>;
  /**
   * A dummy password hash with the current cost parameters. It is verified when the username is unknown, so that the
   * response time does not reveal whether the account exists.
   */
  readonly nobodysHash: string;
}

const SIGNUP_CODE_USES_MAX = 1_000_000;
/** Upper bounds for the length of a username, and of a password in UTF-16 units in any Unicode normalization form. */
const USERNAME_MAX = 50;
const PASSWORD_UNITS_MAX = 1_024;

export class Accounts {
  readonly #parts: AccountParts;
  /** Accounts are never removed, so the database is queried only until the first account exists. */
  #hasAccounts = false;

  constructor(parts: AccountParts) {
    this.#parts = parts;
  }

  async signUp(
    request: SignUpRequest,
    origin: Origin,
  ): Promise<SignedIn & { readonly created: boolean }> {
    const { store, settings, throttle } = this.#parts;
    const { signup } = settings;
    this.mustTakePasswords();
    const username = checkUsername(request.username);
    const password = checkPassword(request.password);
    const displayName = checkName(request.displayName ?? '', 'displayName');
    if (signup === 'closed' && !request.inviteCode) throw signupClosed();
    const found = await store.findByUsername(username);
    if (found !== undefined) throttle.check(found.userId, origin);
    const claimed = await this.#claimed(found, password, request);
    if (claimed !== undefined) return this.#entered(claimed, request, origin);
    if (signup === 'closed') throw signupClosed();
    if (found !== undefined) {
      const row = await this.#repeated(found, password, origin);
      return { ...(await this.#afterPassword(row, request.device)), created: false };
    }
    // This check comes after the retry check, because a repeated sign-up signs in to the existing account even if its
    // password is a common one.
    rejectCommonPassword(password, { username });
    const code = signup === 'invite' ? inviteHash(request.inviteCode) : undefined;
    const passwordHash = await this.#parts.passwords.hash(password);
    const given = { username, displayName, passwordHash };
    await this.#parts.newcomers.admit(given, request, origin);
    const row = this.#selfRegistered(given);
    const outcome = await store.insertAccount(row, code);
    if (outcome === 'made') return this.#entered(row, request, origin);
    // A concurrent call for the same sign-up may have won the race and used up the code.
    const winner = await store.findByUsername(username);
    if (winner === undefined) throw outcome === 'taken' ? taken() : codeNeeded();
    await this.#repeated(winner, password, origin);
    return { ...(await this.#afterPassword(winner, request.device)), created: false };
  }

  /**
   * By turning on linking by username, the operator vouches for the usernames that exist at that time, but not for
   * usernames registered later.
   */
  #selfRegistered(given: NewcomerStep['account']): AccountRow {
    const { clock, settings } = this.#parts;
    const isUsernameChosen = settings.oidcLink === 'username';
    return { ...newAccount(given, clock.nowMs()), isUsernameChosen };
  }

  async #entered(
    row: AccountRow,
    { device }: SignUpRequest,
    origin: Origin,
  ): Promise<SignedIn & { readonly created: boolean }> {
    this.#parts.acts.signedUp(row.userId, origin);
    this.#parts.throttle.succeeded(row.userId, origin);
    return { ...(await this.#afterPassword(row, device)), created: true };
  }

  /**
   * Sets the first password of an imported account, if the caller has its code. Returns undefined if the account is not
   * imported, already has a password, or the code is invalid.
   */
  async #claimed(
    row: AccountRow | undefined,
    password: string,
    { inviteCode }: SignUpRequest,
  ): Promise<AccountRow | undefined> {
    if (row === undefined || row.passwordHash !== '' || !inviteCode) return undefined;
    const { store, passwords } = this.#parts;
    rejectCommonPassword(password, { username: row.username });
    if (!(await store.takeSignupCode(claimHash(row.userId, inviteCode)))) return undefined;
    const passwordHash = await passwords.hash(password);
    const isFirst = await store.setPasswordHash(row.userId, { replaced: '', passwordHash });
    return isFirst ? { ...row, passwordHash } : undefined;
  }

  async signupTerms(): Promise<SignupTerms> {
    const { store, settings } = this.#parts;
    this.#hasAccounts ||= (await store.firstAccounts(1)).length > 0;
    return { mode: settings.signup, isFirst: !this.#hasAccounts };
  }

  async logIn(request: LogInRequest, origin: Origin): Promise<SignedIn> {
    const { store, throttle, nobodysHash } = this.#parts;
    this.mustTakePasswords();
    const { password } = request;
    if (typeof request.username !== 'string' || typeof password !== 'string') throw loginFailed();
    // Phone keyboards capitalize the first letter and append a space. Usernames never contain capital letters or
    // spaces.
    const username = request.username.trim().toLowerCase();
    // No account can have this name or password, so skip the hashing.
    if (username.length > USERNAME_MAX || password.length > PASSWORD_UNITS_MAX) throw loginFailed();
    const row = await store.findByUsername(username);
    // Unknown names are throttled too, so that the limit does not reveal which accounts exist.
    const target = row?.userId ?? { unknownUsername: username };
    throttle.check(target, origin);
    const hasPassword = row !== undefined && row.passwordHash !== '';
    const isRight = await this.#matches(hasPassword ? row.passwordHash : nobodysHash, password);
    // Check again, because concurrent guesses all passed the first check.
    throttle.check(target, origin);
    if (!hasPassword || !isRight) {
      throttle.failed(target, origin);
      throw loginFailed();
    }
    throttle.succeeded(target, origin);
    return this.#afterPassword(row, request.device);
  }

  /**
   * Issues new tokens for the caller's session and revokes all other sessions, including any held by an attacker. A
   * retry is allowed to succeed, because the first response may have been lost and anyone who knows the new password
   * could sign in with it anyway. The retry repeats the revocation and the renewal, because the first call may have
   * failed between those steps.
   */
  async changePassword(
    caller: Caller,
    request: { readonly oldPassword: string; readonly newPassword: string },
  ): Promise<SignedIn> {
    const { sessions, throttle } = this.#parts;
    this.mustTakePasswords();
    const next = checkPassword(request.newPassword, 'newPassword');
    const row = await this.#account(caller);
    rejectCommonPassword(next, { field: 'newPassword', username: row.username });
    const origin = { address: caller.sessionId, isSignedIn: true };
    throttle.check(row.userId, origin);
    const isOld = await this.#isPasswordOf(row, request.oldPassword);
    const isDone = !isOld && (await this.#isPasswordOf(row, next));
    throttle.check(row.userId, origin);
    if (!isOld && !isDone) {
      // Two passwords were checked, so this counts as two guesses.
      throttle.failed(row.userId, origin);
      throttle.failed(row.userId, origin);
      throw loginFailed();
    }
    if (isOld) await this.#replacePassword(row, next);
    throttle.forgetAddresses(row.userId);
    await sessions.revoke({ userId: caller.userId, exceptSessionId: caller.sessionId });
    await removeKeyHolders(this.#parts.keyStores, caller.userId, caller.deviceId);
    const tokens = await sessions.renew(caller);
    return { tokens, user: userOf(row, caller.userId) };
  }

  /** Completes a sign-up that was waiting for a code. Rejects with USERNAME_TAKEN if someone else took the name first. */
  async signUpNow(
    { account, inviteCode }: Pick<NewcomerStep, 'account' | 'inviteCode'>,
    origin: Origin,
  ): Promise<AccountRow> {
    const { signup } = this.#parts.settings;
    // The operator may have closed sign-up while the email was in transit.
    if (signup === 'closed') throw signupClosed();
    const code = signup === 'invite' ? inviteHash(inviteCode) : undefined;
    const row = this.#selfRegistered(account);
    const outcome = await this.#parts.store.insertAccount(row, code);
    if (outcome !== 'made') throw outcome === 'taken' ? taken() : codeNeeded();
    this.#parts.acts.signedUp(row.userId, origin);
    return row;
  }

  /** Throws WEAK_PASSWORD if the password is too weak. */
  hashed(newPassword: string): Promise<string> {
    this.mustTakePasswords();
    const password = checkPassword(newPassword, 'newPassword');
    rejectCommonPassword(password, { field: 'newPassword' });
    return this.#parts.passwords.hash(password);
  }

  /**
   * Resets the password via a link and revokes all sessions. Rejects with STEP_EXPIRED if the password has changed
   * since the link was created.
   */
  async resetPassword(link: ForgottenStep, passwordHash: string): Promise<AccountRow> {
    const { store, sessions, throttle } = this.#parts;
    const { userId, passwordHash: replaced } = link;
    refuseSuspended(await this.account(userId));
    if (!(await store.setPasswordHash(userId, { replaced, passwordHash })))
      throw new ParleyError(
        'STEP_EXPIRED',
        'the password has changed since this link was sent: request a new link',
      );
    await sessions.revoke({ userId });
    await removeKeyHolders(this.#parts.keyStores, userId);
    throttle.forget(userId);
    return this.account(userId);
  }

  account(userId: UserId): Promise<AccountRow> {
    return this.#account({ userId });
  }

  /** Rejects with SECOND_FACTOR_REQUIRED if the password alone is not enough. */
  async #afterPassword(row: AccountRow, device: DeviceInput | undefined): Promise<SignedIn> {
    refuseSuspended(row);
    await this.#parts.factors.demand(row);
    return this.#signInBy(row, device);
  }

  /** Continues a sign-in after the password was verified in some other way. */
  signInWithPassword(row: AccountRow, device: DeviceInput | undefined): Promise<SignedIn> {
    return this.#afterPassword(row, device);
  }

  /** Completes a sign-in after all its steps. The caller must have verified that this is the account's owner. */
  signInTo(row: AccountRow, device: DeviceInput | undefined): Promise<SignedIn> {
    return this.#signInBy(row, device);
  }

  /** Rejects with LOGIN_FAILED, or with STEP_UP_REQUIRED if the account has no password and the session is not recent. */
  async mustBeOwner(caller: Caller, password: string): Promise<AccountRow> {
    const { sessions, throttle, passwordsAre } = this.#parts;
    const row = await this.#account(caller);
    // A guest who joined through a link cannot sign in again.
    if (row.kind === 'guest') return row;
    if (row.passwordHash === '' || passwordsAre === 'off') {
      await sessions.mustBeNew(caller.sessionId);
      return row;
    }
    const origin = { address: caller.sessionId, isSignedIn: true };
    throttle.check(row.userId, origin);
    const isRight = await this.#isPasswordOf(row, password);
    // Check again, because concurrent guesses all passed the first check.
    throttle.check(row.userId, origin);
    if (isRight) return row;
    throttle.failed(row.userId, origin);
    throw loginFailed();
  }

  async refresh(refreshToken: string): Promise<SignedIn> {
    const tokens = await this.#parts.sessions.refresh(refreshToken);
    const row = await this.#account(tokens);
    refuseSuspended(row);
    // Guest tokens have fewer permissions, so the access token is reissued.
    const isGuest = row.kind === 'guest';
    return {
      tokens: isGuest ? this.#parts.sessions.forGuest(tokens) : tokens,
      user: userOf(row, row.userId),
    };
  }

  /** Also succeeds if the same change was just made. If a different change was made, the given old password is treated as incorrect. */
  async #replacePassword(row: AccountRow, next: string): Promise<void> {
    const { store, passwords } = this.#parts;
    const hashes = { replaced: row.passwordHash, passwordHash: await passwords.hash(next) };
    if (await store.setPasswordHash(row.userId, hashes)) return;
    if (!(await this.#isPasswordOf(await this.#account(row), next))) throw loginFailed();
  }

  async #isPasswordOf(row: AccountRow, password: unknown): Promise<boolean> {
    if (typeof password !== 'string' || row.passwordHash === '') return false;
    return this.#matches(row.passwordHash, password);
  }

  /** Tries every Unicode form that a keyboard may have produced, now or when the hash was created. */
  async #matches(passwordHash: string, password: string): Promise<boolean> {
    for (const form of passwordForms(password))
      if (await this.#parts.passwords.verify(passwordHash, form)) return true;
    return false;
  }

  /**
   * Handles a taken username. With the correct password, the sign-up is a retry and becomes a sign-in. Otherwise it is
   * rejected.
   */
  async #repeated(row: AccountRow, password: string, origin: Origin): Promise<AccountRow> {
    const { throttle } = this.#parts;
    const isRight = await this.#isPasswordOf(row, password);
    throttle.check(row.userId, origin);
    if (isRight) return row;
    // Counts as a failed sign-in. Otherwise sign-up could be used to guess passwords without limit.
    throttle.failed(row.userId, origin);
    throw taken();
  }

  /**
   * Signs in after a password check. A password change or suspension during the check revokes only the sessions that
   * exist at that point, so the new session is checked again and revoked if necessary.
   */
  async #signInBy(row: AccountRow, device: DeviceInput | undefined): Promise<SignedIn> {
    const signedIn = await this.#signIn(row, device);
    const now = await this.#account(row);
    if (now.passwordHash === row.passwordHash && !now.isSuspended) return signedIn;
    const { sessionId } = signedIn.tokens;
    await this.#parts.sessions.revoke({ userId: row.userId, sessionId });
    refuseSuspended(now);
    throw loginFailed();
  }

  async #signIn(row: AccountRow, device: DeviceInput = {}): Promise<SignedIn> {
    refuseSuspended(row);
    const deviceId = await this.#parts.devices.signIn(row.userId, device);
    const tokens = await this.#parts.sessions.open(row.userId, deviceId);
    return { tokens, user: userOf(row, row.userId) };
  }

  /** Throws FEATURE_DISABLED if users sign in through an external provider. */
  mustTakePasswords(): void {
    if (this.#parts.passwordsAre === 'off')
      throw new ParleyError(
        'FEATURE_DISABLED',
        'password sign-in is disabled: use the identity provider listed in `signIn` of /v1/meta',
        { feature: 'passwords' },
      );
  }

  async #account(caller: Pick<Caller, 'userId'>): Promise<AccountRow> {
    const [row] = await this.#parts.store.findAccounts([caller.userId]);
    if (row === undefined) throw new ParleyError('USER_UNKNOWN', 'this account no longer exists');
    return row;
  }
}

/** Creates a sign-up code for PARLEY_SIGNUP=invite that can be used for `uses` new accounts. */
export async function newSignupCode(
  store: AccountStore,
  clock: Clock,
  uses: number,
): Promise<string> {
  if (!Number.isInteger(uses) || uses < 1 || uses > SIGNUP_CODE_USES_MAX)
    throw new ParleyError(
      'BAD_FIELD',
      `uses must be an integer from 1 to ${SIGNUP_CODE_USES_MAX}`,
      {
        field: 'uses',
      },
    );
  // Avoid a leading dash, which an operator command would parse as an option.
  const code = randomBytes(12).toString('base64url').replace(/^-/, '_');
  await store.insertSignupCode(codeHash(code), uses, clock.nowMs());
  return code;
}

/** Created once at startup, with the configured cost parameters. */
export function newNobodysHash(passwords: Passwords): Promise<string> {
  return passwords.hash(randomBytes(24).toString('base64url'));
}

/** Throws SIGNUP_CLOSED if there is no code. */
export function inviteHash(code: string | undefined): Uint8Array {
  if (typeof code !== 'string' || code === '') throw codeNeeded();
  return codeHash(code);
}

function codeNeeded(): ParleyError {
  return new ParleyError('SIGNUP_CLOSED', 'sign-up requires a valid invite code', {
    field: 'inviteCode',
  });
}

/** The hash under which an invite code is stored. */
export function codeHash(code: string): Uint8Array {
  return createHash('sha256').update('parley.signup-code.v1\0').update(code.trim()).digest();
}

/** Hashes a code that is valid only for this account. */
export function claimHash(userId: UserId, code: string): Uint8Array {
  return codeHash(`${userId} ${code.trim()}`);
}

export function newAccount(
  given: Pick<AccountRow, 'username' | 'displayName' | 'passwordHash'>,
  nowMs: number,
): AccountRow {
  return {
    ...given,
    userId: newUserId(nowMs),
    kind: 'person',
    pictureMediaId: '',
    pictureUrl: '',
    status: 'online',
    statusText: '',
    readsPrivacy: 'all',
    lastSeenPrivacy: 'all',
    quietHours: '',
    commands: '',
    role: '',
    createTimeMs: nowMs,
    updateTimeMs: nowMs,
    lastSeenTimeMs: undefined,
    version: 1,
    isSuspended: false,
  };
}

function refuseSuspended(row: AccountRow): void {
  if (row.isSuspended) throw new ParleyError('ACCOUNT_SUSPENDED', 'this account is suspended');
}

export function signupClosed(): ParleyError {
  return new ParleyError('SIGNUP_CLOSED', 'sign-up is closed on this server');
}

function taken(): ParleyError {
  return new ParleyError('USERNAME_TAKEN', 'this username is already taken');
}

function loginFailed(): ParleyError {
  return new ParleyError('LOGIN_FAILED', 'incorrect username or password');
}
