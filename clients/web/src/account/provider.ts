/** Single sign-on: the page redirects to the provider, which redirects back with its response. */
import type { Auth } from '@parley/sdk/auth';
import type { User } from '@parley/sdk';
import {
  describeError,
  getInvalidField,
  getMetadata,
  getReason,
} from '@parley/react/internal/text/reason-text.ts';
import { strings } from '../i18n/strings.ts';
import { describeApproval } from './form-validation.ts';
import { readSession, saveUsername } from './session-store.ts';
import { PENDING_SIGN_IN_KEY, RETURN_PATH } from './provider-return.ts';
import type { AccountWarning } from './second-account.tsx';
import { invitesOtherAccount } from '@parley/sdk/internal';
import { fetchSignupPolicy } from './signup-policy.ts';

/** A day allows for a wrong clock, and for the wait between an approval and the first sign-in. */
const NEW_ACCOUNT_MS = 86_400_000;
/** The ID of an imported account has the timestamp 0. */
const IMPORTED_PREFIX = 'usr_00000000';
/**
 * Set once this browser has used SSO. The provider's session outlasts a sign-out, which may never have reached the
 * server, so every later sign-in requests credentials.
 */
const USED_KEY = 'parley.provider-used';
/** The server can request one retry for offline access, and one for credentials. */
const RETRIES_MAX = 2;

/**
 * The state needed to finish a sign-in after the provider redirects back. In a home screen app, the redirect may open
 * in a different tab.
 */
interface PendingSignIn {
  readonly ticket: string;
  readonly inviteCode?: string;
  /** The user's original destination: an invitation or a conversation. */
  readonly from: string;
  readonly retries?: number;
}

export async function redirectToProvider(
  auth: Auth,
  inviteCode: string | undefined,
  { retries = 0, returnTo }: { retries?: number; returnTo?: string | undefined } = {},
): Promise<void> {
  const { url, ticket } = await beginSignIn(auth);
  const from = location.pathname === RETURN_PATH ? '/' : location.pathname + location.hash;
  const begun: PendingSignIn = {
    ticket,
    from: returnTo ?? from,
    retries,
    ...(inviteCode === undefined ? {} : { inviteCode }),
  };
  localStorage.setItem(PENDING_SIGN_IN_KEY, JSON.stringify(begun));
  location.assign(url);
}

export function hasUsedProvider(): boolean {
  return localStorage.getItem(USED_KEY) !== null;
}

function beginSignIn(auth: Auth): ReturnType<Auth['beginProvider']> {
  const returnUrl = location.origin + RETURN_PATH;
  if (!hasUsedProvider() && readSession() === undefined) return auth.beginProvider(returnUrl);
  return auth.beginProvider(returnUrl, { reauthenticate: true });
}

/** Completes the sign-in with the provider's response, which is removed from the URL regardless of the outcome. */
export async function completeSignIn(
  auth: Auth,
): Promise<{ readonly userId: string; readonly warning: AccountWarning | undefined }> {
  const returnedUrl = location.href;
  const begun = takePendingSignIn();
  history.replaceState(null, '', begun?.from ?? '/');
  const { ticket = '', inviteCode, retries = 0 } = begun ?? {};
  const formerUserId = readSession()?.userId;
  const user = await auth
    .continueSignIn({
      ticket,
      returnedUrl,
      ...(inviteCode === undefined ? {} : { inviteCode }),
    })
    .catch(async (error: unknown) => {
      const { retry } = getMetadata(error);
      if (retry === undefined || retries >= RETRIES_MAX) throw error;
      if (retry === 'reauthenticate') localStorage.setItem(USED_KEY, '1');
      await redirectToProvider(auth, inviteCode, { retries: retries + 1 });
      // The page unloads. If the Back button restores it, show the error.
      await new Promise((resolve) => document.addEventListener('visibilitychange', resolve));
      throw error;
    });
  localStorage.setItem(USED_KEY, '1');
  // Clear the stored username. Otherwise the admin console would prompt this user for the previous user's password.
  saveUsername(undefined);
  const { userId } = user;
  const isReauthentication = userId === formerUserId && inviteCode === undefined;
  return { userId, warning: isReauthentication ? undefined : await findWarning(user, inviteCode) };
}

export function describeProviderError(error: unknown): string {
  const needsInvitation =
    getReason(error) === 'SIGNUP_CLOSED' && getInvalidField(error) === 'inviteCode';
  if (needsInvitation) return strings.linkNeeded;
  if ('imported' in getMetadata(error)) return strings.importUnlinked;
  if (getInvalidField(error) === 'email') return strings.providerEmailNeeded;
  return describeApproval(error) ?? describeError(error);
}

async function findWarning(
  { userId, createTimeMs = 0 }: User,
  inviteCode: string | undefined,
): Promise<AccountWarning | undefined> {
  if (invitesOtherAccount(inviteCode, userId)) return 'other';
  const isNew = Date.now() - createTimeMs < NEW_ACCOUNT_MS && !userId.startsWith(IMPORTED_PREFIX);
  return isNew && (await fetchSignupPolicy()).hasUnclaimed ? 'new' : undefined;
}

function takePendingSignIn(): PendingSignIn | undefined {
  const text = localStorage.getItem(PENDING_SIGN_IN_KEY);
  localStorage.removeItem(PENDING_SIGN_IN_KEY);
  try {
    return text === null ? undefined : (JSON.parse(text) as PendingSignIn);
  } catch {
    return undefined;
  }
}
