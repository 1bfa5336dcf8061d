/** Single sign-on: the page redirects to the provider, which redirects back with its response. */
import type { Auth } from '@parley/sdk/auth';
import type { User } from '@parley/sdk';
import { saveUsername } from './session-store.ts';
import { PENDING_SIGN_IN_KEY, RETURN_PATH } from './provider-return.ts';

/**
 * The state needed to finish a sign-in after the provider redirects back. In a home screen app, the redirect may open
 * in a different tab.
 */
interface PendingSignIn {
  readonly ticket: string;
  readonly inviteCode?: string;
  /** The user's original destination: an invitation or a conversation. */
  readonly from: string;
}

export async function redirectToProvider(
  auth: Auth,
  inviteCode: string | undefined,
): Promise<void> {
  const { url, ticket } = await auth.beginProvider(location.origin + RETURN_PATH);
  const from = location.pathname === RETURN_PATH ? '/' : location.pathname + location.hash;
  const begun: PendingSignIn = {
    ticket,
    from,
    ...(inviteCode === undefined ? {} : { inviteCode }),
  };
  localStorage.setItem(PENDING_SIGN_IN_KEY, JSON.stringify(begun));
  location.assign(url);
}

/** Completes the sign-in with the provider's response, which is removed from the URL regardless of the outcome. */
export async function completeSignIn(auth: Auth): Promise<User> {
  const returnedUrl = location.href;
  const begun = takePendingSignIn();
  history.replaceState(null, '', begun?.from ?? '/');
  const { ticket = '', inviteCode } = begun ?? {};
  const user = await auth.continueSignIn({
    ticket,
    returnedUrl,
    ...(inviteCode === undefined ? {} : { inviteCode }),
  });
  // Clear the stored username. Otherwise the admin console would prompt this user for the previous user's password.
  saveUsername(undefined);
  return user;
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
