/** The allowed redirect targets: this server's own pages, and those of clients that the operator has approved. */
import { type ParleyError, fieldError } from '../../../../core/errors.ts';

export interface RedirectRules {
  /** The URL at which users reach this server. If empty, the server is assumed to be reachable only on this machine. */
  readonly publicUrl: string;
  readonly allowedOrigins: readonly string[];
}

const OWN_MACHINE = /^(localhost|127(\.\d+){3}|\[::1\])$/;

/**
 * Throws BAD_FIELD for an invalid URL. Loopback redirects to an application on the user's own machine are allowed (RFC
 * 8252 §7.3).
 */
export function checkReturnUrl(
  returnUrl: string,
  { publicUrl, allowedOrigins }: RedirectRules,
): string {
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
  return new URL(`/?invite=${encodeURIComponent(code)}`, site).href;
}
