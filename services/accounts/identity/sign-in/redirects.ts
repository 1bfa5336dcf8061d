/** The allowed redirect targets: this server's own pages, and those of clients that the operator has approved. */
import { type ParleyError, fieldError } from '../../../../core/errors.ts';
import { readGroupCode } from '../invitations/group-signup-codes.ts';

export interface RedirectRules {
  /** The URL at which users reach this server. If empty, the server is assumed to be reachable only on this machine. */
  readonly publicUrl: string;
  readonly allowedOrigins: readonly string[];
}

/** The path of the redirect URI that operators register with the provider. */
export const RETURN_PATH = '/sign-in';
/** The mobile app's return URL. The provider redirects to `RETURN_PATH`, which recognizes the state's prefix. */
export const APP_RETURN_URL = 'parley://sign-in';
/** Other states are base64url, which has no dot. */
export const APP_STATE_PREFIX = 'app.';

const OWN_MACHINE = /^(localhost|127(\.\d+){3}|\[::1\])$/;

/**
 * Throws BAD_FIELD for an invalid URL. Loopback redirects to an application on the user's own machine are allowed (RFC
 * 8252 §7.3).
 */
export function checkReturnUrl(
  returnUrl: string,
  { publicUrl, allowedOrigins }: RedirectRules,
): string {
  if (returnUrl === APP_RETURN_URL) {
    if (publicUrl !== '') return new URL(RETURN_PATH, publicUrl).href;
    throw badReturnUrlError('single sign-on from the mobile app requires PARLEY_PUBLIC_URL');
  }
  const url = URL.canParse(returnUrl) ? new URL(returnUrl) : undefined;
  if (url === undefined || !/^https?:$/.test(url.protocol))
    throw badReturnUrlError('returnUrl is not a valid page URL');
  const origins = [...(publicUrl === '' ? [] : [publicUrl]), ...allowedOrigins];
  const isAllowed = origins.some((each) => new URL(each).origin === url.origin);
  if (!isAllowed && !OWN_MACHINE.test(url.hostname))
    throw badReturnUrlError(
      publicUrl === ''
        ? `cannot redirect users back to ${url.origin}: set PARLEY_PUBLIC_URL to the URL where they reach this server`
        : `${url.origin} is neither this server’s origin (PARLEY_PUBLIC_URL) nor listed in PARLEY_ALLOWED_ORIGINS`,
    );
  url.search = '';
  url.hash = '';
  return url.href;
}

function badReturnUrlError(message: string): ParleyError {
  return fieldError('returnUrl', message);
}

/** Returns the URL of the sign-up page for this code. `site` is the address that users open. */
export function buildSignupLink(code: string, site: string): string {
  const groupCode = readGroupCode(code);
  const path = groupCode === undefined ? '/' : `/join/${groupCode}`;
  return new URL(`${path}?invite=${encodeURIComponent(code)}`, site).href;
}
