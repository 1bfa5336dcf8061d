/** Translates errors from the OpenID Connect client library into readable explanations. */
import * as client from 'openid-client';
import {
  causeChain,
  diagnoseNetworkError,
  diagnoseTimeout,
  type Diagnosis,
} from '../../../../core/diagnosis.ts';

const DESCRIPTION_CHARS_MAX = 300;
const CHECK_CLIENT =
  'check PARLEY_OIDC_CLIENT_ID and PARLEY_OIDC_CLIENT_SECRET; if both are correct, try PARLEY_OIDC_CLIENT_AUTH=post';
const CHECK_ISSUER =
  'check that PARLEY_OIDC_ISSUER followed by /.well-known/openid-configuration returns JSON';

export function diagnoseProviderError(thrown: unknown): Diagnosis {
  const chain = causeChain(thrown);
  if (chain.some(({ name }) => name === 'TimeoutError')) return diagnoseTimeout();
  if (thrown instanceof client.ResponseBodyError) return diagnoseOAuthError(thrown.cause);
  if (thrown instanceof client.WWWAuthenticateChallengeError)
    return diagnoseOAuthError({ error: `HTTP ${thrown.status}`, ...thrown.cause[0]?.parameters });
  if (chain.some(({ message }) => message.includes('JWE decryption')))
    return {
      cause: 'the provider sent an encrypted ID token',
      fix: 'turn off token encryption for this client; in Authentik, clear the provider’s encryption key',
    };
  const detail = chain.at(-1)?.cause;
  if (detail instanceof Response) {
    const type = detail.headers.get('content-type') ?? 'no content type';
    return { cause: `unexpected response: HTTP ${detail.status}, ${type}`, fix: CHECK_ISSUER };
  }
  const { attribute, body } = (detail ?? {}) as { attribute?: string; body?: { issuer?: string } };
  if (attribute === 'issuer')
    return {
      cause: `the provider's issuer is ${body?.issuer}`,
      fix: 'set PARLEY_OIDC_ISSUER to exactly that URL, including any trailing slash',
    };
  return (
    diagnoseNetworkError(thrown) ?? {
      cause: chain.map(({ message }) => message).join(': ') || String(thrown),
      fix: `${CHECK_ISSUER}, and that both clocks are correct`,
    }
  );
}

/** Entra ID reports the specific error, such as an expired secret, only in the description. */
function diagnoseOAuthError(response: Readonly<Record<string, unknown>>): Diagnosis {
  const { error, error_description: description } = response;
  const more =
    typeof description === 'string' ? `: ${description.slice(0, DESCRIPTION_CHARS_MAX)}` : '';
  return { cause: `the provider returned ${String(error)}${more}`, fix: CHECK_CLIENT };
}
