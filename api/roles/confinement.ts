/** Determines from a caller's token, without a lookup, whether an application's policy applies. */
import { BUILT_IN, getApplication, type ApplicationId } from '../../core/rules/application.ts';
import { ParleyError } from '../../core/errors.ts';
import type { Caller } from '../methods/caller.ts';
import type { GatewayContext } from '../methods/contract.ts';
import type { Feature } from '../methods/features.ts';
import {
  DEFAULT_ROLE,
  isGranted,
  type FeatureRule,
  type Grant,
} from '../../core/rules/permissions.ts';

export type PolicyContext = Pick<GatewayContext, 'getPolicy'>;

const WORKSPACE_FEATURES: ReadonlySet<string> = new Set<Feature>([
  'channels',
  'customEmoji',
  'invites',
  'guests',
  'assistant',
  'userGroups',
]);

const NO_RULES: readonly FeatureRule[] = [];

/** Returns undefined for a workspace account. */
export function getCallerApplication({ user, appRole }: Caller): ApplicationId | undefined {
  const application = getApplication(user);
  return application === BUILT_IN && appRole === undefined ? undefined : application;
}

export function isConfined(caller: Caller, context: PolicyContext): boolean {
  const application = getCallerApplication(caller);
  return application !== undefined && context.getPolicy(application)?.isConfined !== false;
}

export function getGrants(caller: Caller, context: PolicyContext): readonly Grant[] {
  return context.getPolicy(getApplication(caller.user))?.grants ?? [];
}

export function getFeatureRules(caller: Caller, context: PolicyContext): readonly FeatureRule[] {
  if (!isConfined(caller, context)) return NO_RULES;
  return context.getPolicy(getApplication(caller.user))?.disabledFeatures ?? NO_RULES;
}

/** Compares only the IDs, which do not distinguish the built-in application from the workspace. */
export function isForeign(user: Uint8Array, caller: Caller): boolean {
  return getApplication(user) !== getApplication(caller.user);
}

/** Clients hide the controls for features that are not listed. `permissions` prompts them to call `Users.GetPermissions`. */
export function listFeatures(caller: Caller, context: GatewayContext): string[] {
  if (!isConfined(caller, context)) return [...context.features];
  const features = context.features.filter((feature) => !WORKSPACE_FEATURES.has(feature));
  features.push('permissions');
  if (isGranted(getGrants(caller, context), 'encrypt', caller.appRole ?? DEFAULT_ROLE, 'direct'))
    return features;
  // Clients would otherwise encrypt every new DM, which the policy denies.
  return features.filter((feature) => feature !== 'encryption');
}

/** The error is temporary because the application may be new. Deleting an application also revokes its sessions. */
export function requireApplication(caller: Caller, context: PolicyContext): void {
  if (context.getPolicy(getApplication(caller.user)) !== undefined) return;
  const message = "this server has not loaded the account's application: retry in a moment";
  throw new ParleyError('BACKEND_UNAVAILABLE', message, {}, { retryAfterMs: 1000 });
}

export function workspaceOnlyError(method: string): ParleyError {
  const message = `an application manages this account, so it cannot use ${method}: use a workspace account`;
  return new ParleyError('SCOPE_REQUIRED', message, { method });
}
