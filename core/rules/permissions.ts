/** An application's permission policy. Whatever no grant allows is denied. */
import { BUILT_IN, type ApplicationId } from './application.ts';

export const PERMISSIONS = [
  'start_dms',
  'create_groups',
  'add_members',
  'manage_members',
  'change_settings',
  'encrypt',
  'call',
  'upload',
  'preview_links',
  'schedule',
  'view_profiles',
] as const;

export type Permission = (typeof PERMISSIONS)[number];

export const DEFAULT_ROLE = 'user';
/** Matches every role or conversation type. */
export const ANY = '*';

export interface Grant {
  /** The role that the backend gave the user. */
  readonly role: string;
  /** `direct`, `group`, or a type that the backend gave a group. */
  readonly conversationType: string;
  readonly permissions: readonly Permission[];
}

export const CHAT_FEATURES = [
  'edit',
  'delete',
  'reactions',
  'threads',
  'polls',
  'pins',
  'voice',
] as const;

export type ChatFeature = (typeof CHAT_FEATURES)[number];

/** Turns off features that need no grant. */
export interface FeatureRule extends Omit<Grant, 'permissions'> {
  readonly features: readonly ChatFeature[];
}

export function matchesSelector(selector: string, name: string): boolean {
  return selector === ANY || selector === name;
}

/** The part of an application that gateways enforce. It contains no secrets. */
export interface ApplicationPolicy {
  readonly isConfined: boolean;
  readonly grants: readonly Grant[];
  readonly disabledFeatures?: readonly FeatureRule[] | undefined;
  readonly staff: readonly string[];
  readonly requestsPerMinute: number;
  readonly hasSendHook: boolean;
}

/** Returns undefined if the application was deleted or has not reached this node. */
export type PolicyLookup = (application: ApplicationId) => ApplicationPolicy | undefined;

const UNCONFINED: ApplicationPolicy = {
  isConfined: false,
  grants: [],
  staff: [],
  requestsPerMinute: 0,
  hasSendHook: false,
};

/** The policies of a new server. */
export const getInitialPolicy: PolicyLookup = (id) => (id === BUILT_IN ? UNCONFINED : undefined);

/** Omit `conversationType` for an action outside a conversation, which a grant for any type allows. */
export function isGranted(
  grants: readonly Grant[],
  permission: Permission,
  role: string,
  conversationType?: string,
): boolean {
  return grants.some(
    (grant) =>
      grant.permissions.includes(permission) &&
      (grant.role === ANY || grant.role === role) &&
      (conversationType === undefined ||
        grant.conversationType === ANY ||
        grant.conversationType === conversationType),
  );
}
