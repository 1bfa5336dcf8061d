/** Ensures that features disabled by the operator are rejected consistently on all transports and are reflected in `features`. */
import { ParleyError, type Reason } from '../../core/errors.ts';
import type { Content, GatewayContext } from './contract.ts';
import type { MethodName, RequestOf } from './method-names.ts';

const NAMES = [
  'edit',
  'delete',
  'groups',
  'channels',
  'receipts',
  'typing',
  'reactions',
  'customEmoji',
  'pins',
  'threads',
  'forwarding',
  'expiry',
  'presence',
  'profiles',
  'hide',
  'invites',
  'guests',
  'media',
  'calls',
  'contacts',
  'userData',
  'scheduling',
  'reports',
  'push',
  'activity',
  'search',
  'assistant',
  'cards',
  'bots',
  'encryption',
  'optionalEncryption',
  'erasure',
  'eraseMessages',
  'keeping',
  'userGroups',
] as const;

export type Feature = (typeof NAMES)[number];

/** All features that this version supports. `GET /v1/meta` and `ready` list the ones that the operator has not disabled. */
export const FEATURES: readonly string[] = NAMES;

type EnabledFeatures = Pick<GatewayContext, 'features'>;

/** Private settings that are not part of a user's public profile. */
const NO_PROFILE = /^(privacy(\..*)?|quietHours|timeZoneHidden)$/;

/** Throws FEATURE_DISABLED if the operator has disabled the feature. */
export function requireFeature(feature: Feature, { features }: EnabledFeatures): void {
  const isOn =
    feature === 'encryption' ? isEncryptionEnabled(features) : features.includes(feature);
  if (!isOn) throw featureDisabled(feature);
}

/** Throws FEATURE_DISABLED if the request's fields need a feature that is disabled. */
export function assertFeatureEnabled<M extends MethodName>(
  method: M,
  request: Partial<RequestOf<M>>,
  offers: EnabledFeatures,
): void {
  const feature = MORE_OF[method]?.(request);
  if (feature !== undefined) requireFeature(feature, offers);
}

/**
 * With `encryption`, clients encrypt new direct conversations automatically. With `optionalEncryption`, users can
 * enable encryption per conversation. The two have different names so that clients that recognize only `encryption` do
 * not start encrypting automatically.
 */
export function isEncryptionEnabled(features: readonly string[]): boolean {
  return features.includes('encryption') || features.includes('optionalEncryption');
}

/** Additional features that a method may require, depending on the request. */
const MORE_OF: {
  readonly [M in MethodName]?: (request: Partial<RequestOf<M>>) => Feature | undefined;
} = {
  'Users.UpdateMe': (request) => (changesProfile(request) ? 'profiles' : undefined),
  'Users.DeleteMe': ({ messages }) => (messages === 'delete' ? 'eraseMessages' : undefined),
  'Conversations.SetMyState': ({ hide = [] }) => (hide.length > 0 ? 'hide' : undefined),
  'Conversations.Update': (request) =>
    request.updateMask?.includes('encryption')
      ? 'optionalEncryption'
      : changesRetention(request)
        ? 'keeping'
        : undefined,
};

/**
 * Returns the rejection reason if the content is not allowed on this server. The reason is sent as a veto, so that a
 * retry of an earlier send still returns its original result.
 */
export function findContentVeto(content: Content, offers: EnabledFeatures): Reason | undefined {
  const { message, edit, delete: erased, reaction, pin, sealed } = content;
  if (sealed !== undefined) return findEncryptedVeto(sealed, offers.features);
  const needed = [
    edit && 'edit',
    erased && 'delete',
    (reaction ?? (message?.origin ? undefined : message?.poll)) && 'reactions',
    pin && 'pins',
    message !== undefined && message.threadRoot > 0 && 'threads',
    message !== undefined && message.forwardOf !== '' && 'forwarding',
    message !== undefined && message.expireAfterMs > 0 && 'expiry',
    message !== undefined &&
      (message.attachments.length > 0 || message.card?.picture !== undefined) &&
      'media',
  ];
  // The list can be a costly getter, and plain text never needs it.
  const isOff = needed.some(
    (feature) => typeof feature === 'string' && !offers.features.includes(feature),
  );
  return isOff ? 'FEATURE_DISABLED' : undefined;
}

/** Conversations that were encrypted before encryption was disabled keep working. */
function findEncryptedVeto(
  { kind, mlsEpoch, expireAfterMs, mediaIds, threadRoot }: NonNullable<Content['sealed']>,
  features: readonly string[],
): Reason | undefined {
  const founds = kind === 'commit' && mlsEpoch === 0;
  if (founds && !isEncryptionEnabled(features)) return 'ENCRYPTION_MISMATCH';
  const isOff =
    (expireAfterMs > 0 && !features.includes('expiry')) ||
    (threadRoot > 0 && !features.includes('threads')) ||
    (mediaIds.length > 0 && !features.includes('media'));
  return isOff ? 'FEATURE_DISABLED' : undefined;
}

/**
 * Typing frames are normally not acknowledged, and a client may send them even if the feature is disabled, so only
 * return an error if the frame asks for a response.
 */
export function checkTypingEnabled({ features }: EnabledFeatures, id: number): boolean {
  const isOffered = features.includes('typing');
  if (!isOffered && id > 0) throw featureDisabled('typing');
  return isOffered;
}

export function featureDisabled(feature: string): ParleyError {
  return new ParleyError('FEATURE_DISABLED', `${feature} is disabled on this server`, { feature });
}

/** Whether the request changes the conversation's retention period. */
function changesRetention({
  conversation,
  updateMask = [],
}: Partial<RequestOf<'Conversations.Update'>>): boolean {
  return updateMask.length > 0
    ? updateMask.includes('keepMs')
    : conversation !== undefined && conversation.keepMs > 0;
}

function changesProfile({ user, updateMask = [] }: Partial<RequestOf<'Users.UpdateMe'>>): boolean {
  const named =
    updateMask.length > 0
      ? updateMask
      : Object.entries(user ?? {}).flatMap(([name, value]) => (isSet(value) ? [name] : []));
  return named.some((name) => !NO_PROFILE.test(name));
}

/** Absent request fields are decoded as empty or falsy values. */
function isSet(value: unknown): boolean {
  return Array.isArray(value) ? value.length > 0 : Boolean(value);
}
