/** Translates errors from the OpenID Connect client library into readable explanations. */
import * as client from 'openid-client';
import {
  causeChain,
  diagnoseNetworkError,
  diagnoseTimeout,
  ProxyError,
  type Diagnosis,
} from '../../../../../core/monitoring/diagnosis.ts';

const DESCRIPTION_CHARS_MAX = 300;
const CHECK_CLIENT =
  'check PARLEY_OIDC_CLIENT_ID and PARLEY_OIDC_CLIENT_SECRET; if both are correct, try PARLEY_OIDC_CLIENT_AUTH=post';
const CHECK_ISSUER =
  'check that PARLEY_OIDC_ISSUER followed by /.well-known/openid-configuration returns JSON';

/** The errors that concern the user or the token. Errors such as `invalid_client` concern this server's settings. */
const GRANT_ERRORS = /^(invalid_grant|(interaction|login|consent)_required)$/;
/** Google returns these if a policy keeps the user from this application. */
const POLICY_ERRORS = /^(admin_)?policy_enforced$/;
const BLOCKED_USER = /\b(user|account)\b.*\b(disabled|deleted|restricted)\b/i;
const OUTAGE_ERRORS = /^((invalid|unauthorized|deleted)_client|temporarily_unavailable)$/;
const CONNECT_ERRORS =
  /^(ECONNREFUSED|ENOTFOUND|EAI_\w+|E(HOST|NET)UNREACH|UND_ERR_CONNECT_TIMEOUT)$/;

/**
 * Classifies a failed refresh:
 *
 * - `disabled`: the error shows that the user is disabled, deleted or blocked by a policy
 * - `rejected`: the token was rejected for any other reason
 * - `unused`: the provider did not process the token
 * - `lost`: the provider may have processed the token
 */
export function classifyRefreshError(thrown: unknown): 'disabled' | 'rejected' | 'unused' | 'lost' {
  if (thrown instanceof client.ResponseBodyError) {
    const { error, status, error_description: description = '' } = thrown;
    if (POLICY_ERRORS.test(error)) return 'disabled';
    if (!GRANT_ERRORS.test(error) && error !== 'access_denied') return 'unused';
    if (BLOCKED_USER.test(description)) return 'disabled';
    // Keycloak reports a disabled realm as `access_denied` with status 403.
    return error === 'access_denied' && status !== 400 ? 'unused' : 'rejected';
  }
  if (thrown instanceof client.WWWAuthenticateChallengeError) return 'unused';
  const chain = causeChain(thrown);
  const response = chain.at(-1)?.cause;
  if (response instanceof Response) {
    const { status } = response;
    return status === 200 || (status >= 500 && status !== 503) ? 'lost' : 'unused';
  }
  const isUnsent = chain.some(
    (error) =>
      error instanceof ProxyError || CONNECT_ERRORS.test(String(Reflect.get(error, 'code'))),
  );
  return isUnsent ? 'unused' : 'lost';
}

/**
 * Whether the failure of a request with an invalid code shows that a valid code would fail too. Status 500 does not,
 * because the invalid code itself could cause it, and the session limit would then never apply.
 */
export function isTokenEndpointOutage(thrown: unknown): boolean {
  if (thrown instanceof client.WWWAuthenticateChallengeError) return true;
  if (thrown instanceof client.ResponseBodyError)
    return thrown.status === 429 || OUTAGE_ERRORS.test(thrown.error);
  const response = causeChain(thrown).at(-1)?.cause;
  return !(response instanceof Response) || response.status === 429 || response.status > 500;
}

/** Keycloak returns `invalid_scope` if the client lacks the scope, and `not_allowed` if the user lacks the role. */
export function isOfflineRefusal(thrown: unknown): boolean {
  if (thrown instanceof client.AuthorizationResponseError)
    return /^(invalid_(scope|request)|consent_required|unauthorized_client)$/.test(thrown.error);
  return (
    thrown instanceof client.ResponseBodyError && /^(not_allowed|invalid_scope)$/.test(thrown.error)
  );
}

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
