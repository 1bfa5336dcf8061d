/**
 * The limits, patterns and allowed values of request fields that services validate. They are defined here because the
 * gateways publish them in the OpenAPI document.
 */
export {
  PASSWORD_MAX,
  PASSWORD_MIN,
  PROFILE_TEXT_MAX,
  REPORT_TEXT_MAX,
  USERNAME_PATTERN,
} from '../portable/limits.ts';
export { VAULT_ENTRY_BYTES_MAX } from '../portable/vault-entry.ts';

export const PICTURE_URL_MAX = 2000;
export const PICTURE_URL_PATTERN: RegExp = /^(https?:\/\/[^\s/]\S*|\/([^\s/]\S*)?)?$/;
export const USER_IDS_MAX = 200;
export const STATUSES = ['online', 'away', 'busy', 'invisible'] as const;
export const READS_PRIVACY = ['all', 'none'] as const;
export const LAST_SEEN_PRIVACY = ['all', 'contacts', 'none'] as const;
export const CONTACT_STATES = ['none', 'friend', 'blocked'] as const;
export const ERASURE_MODES = ['keep', 'delete'] as const;
export const FACTOR_KINDS = ['totp', 'passkey'] as const;
export const TIME_OF_DAY_PATTERN: RegExp = /^([01][0-9]|2[0-3]):[0-5][0-9]$/;
export const END_OF_DAY_PATTERN: RegExp = /^(([01][0-9]|2[0-3]):[0-5][0-9]|24:00)$/;
/** A custom emoji's name with its colons has at most this many characters. */
export const STATUS_EMOJI_MAX = 32;
export const STATUS_EXPIRE_TIME_MAX: number = Date.UTC(9999, 0);
export const TIME_ZONE_PATTERN: RegExp = /^[A-Za-z0-9_+/-]{1,64}$/;

/** The fields that an update can change. */
export const USER_FIELDS = [
  'username',
  'displayName',
  'pictureMediaId',
  'pictureUrl',
  'title',
  'timeZone',
  'timeZoneHidden',
  'statusText',
  'statusEmoji',
  'statusExpireTimeMs',
  'privacy',
  'quietHours',
] as const;
export const DEVICE_FIELDS = ['name', 'platform', 'push'] as const;

export const PUSH_PROVIDERS = ['apns', 'fcm', 'webpush', 'unified'] as const;
export const PUSH_PREVIEWS = ['full', 'sender', 'none'] as const;
export const PUSH_TOKEN_MAX = 4096;
export const NOTIFICATION_TITLE_MAX = 100;
export const NOTIFICATION_BODY_MAX = 1000;
export const NOTIFICATION_DATA_MAX = 20;

export const BOT_COMMANDS_MAX = 50;
export const APP_ROLE_PATTERN: RegExp = /^[a-z0-9][a-z0-9_-]{0,63}$/;
export const CONVERSATION_TYPE_PATTERN: RegExp = /^[a-z0-9][a-z0-9_-]{0,63}$/;
export const BOT_COMMAND_PATTERN: RegExp = /^[a-z0-9_-]{1,32}$/;

export const ACCOUNT_KEY_BYTES = 32;
export const KEY_PACKAGE_BYTES_MAX = 4096;
export const KEY_PACKAGES_MAX = 100;
export const VAULT_NAME_PATTERN: RegExp = /^[a-zA-Z0-9._/-]{1,100}$/;
export const VAULT_PREFIX_PATTERN: RegExp = /^[a-zA-Z0-9._/-]{0,100}$/;
export const VAULT_NAMES_MAX = 50;

export const MEDIA_KINDS = ['image', 'video', 'audio', 'file'] as const;
export const UPLOAD_PARTS_MAX = 100;
export const SHA256_BYTES = 32;

export const CONSUMER_NAME_PATTERN: RegExp = /^[a-z0-9._-]{1,50}$/;

/** The limits of the server-side API. */
export const BATCH_ITEMS_MAX = 1000;
export const KEY_LENGTH_MAX = 255;
/** In base64, a file of this size still fits in a request of the server-side API. */
export const BACKEND_FILE_BYTES_MAX: number = 5 * 1024 * 1024;

/** The page size of an account's session and device lists. */
export const ACCOUNT_PAGE_SIZE = 200;

/** An account log keeps this many of its user's latest revocations. */
export const LOGGED_REVOCATIONS_MAX = 64;
