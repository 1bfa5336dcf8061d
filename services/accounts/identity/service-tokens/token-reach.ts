/** Decides whether a new service token may have the reach that its scopes and its application give it. */
import { BUILT_IN } from '../../../../core/rules/application.ts';
import { fieldError } from '../../../../core/errors.ts';
import type { Application } from '../../applications/contract.ts';
import type { ServiceScope } from '../contract.ts';

export type TokenApplication = Pick<Application, 'id' | 'isConfined'>;

/** A token with only these scopes can neither read nor change anything by itself. */
export const PASSIVE_SCOPES: readonly ServiceScope[] = ['chat', 'edge'];
const SERVER_WIDE_SCOPES: readonly ServiceScope[] = ['admin', 'edge', 'workspace'];

/**
 * `workspace` is checked only here. A stored token reaches whatever its application reaches, so it has the same meaning
 * in every version and backup.
 */
export function checkTokenReach(
  scopes: readonly ServiceScope[],
  { id, isConfined }: TokenApplication,
): void {
  const wide = scopes.find((scope) => SERVER_WIDE_SCOPES.includes(scope));
  if (id !== BUILT_IN && wide !== undefined)
    throw fieldError(
      'scopes',
      `the ${wide} scope applies to the whole server: remove the scope, or create the token without an application`,
    );
  if (isConfined && scopes.includes('workspace'))
    throw fieldError(
      'scopes',
      'the built-in application is tightened, so no backend token reaches the workspace: remove the workspace scope, or use a bot',
    );
  const isRequested = scopes.includes('workspace') || scopes.includes('admin');
  if (!isConfined && !isRequested && scopes.some((scope) => !PASSIVE_SCOPES.includes(scope)))
    throw fieldError(
      'scopes',
      "this token would reach the workspace's people and chats: for a product's backend, create an application and pass --app NAME; for an internal service, add the workspace scope",
    );
}
