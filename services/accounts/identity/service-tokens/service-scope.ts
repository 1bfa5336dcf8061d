/** Scope checks for requests from other services. */
import { ParleyError } from '../../../../core/errors.ts';
import type { ServiceScope, ServiceToken } from '../contract.ts';
import type { IdentityService } from '../identity.ts';

/** Rejects with TOKEN_INVALID or SCOPE_REQUIRED. */
export async function requireScope(
  identity: Pick<IdentityService, 'verifyServiceToken'>,
  serviceToken: string,
  scope: ServiceScope,
): Promise<ServiceToken> {
  const token = await identity.verifyServiceToken(serviceToken);
  if (!token.scopes.includes(scope))
    throw new ParleyError('SCOPE_REQUIRED', `the token does not have the ${scope} scope`, {
      scope,
    });
  return token;
}
