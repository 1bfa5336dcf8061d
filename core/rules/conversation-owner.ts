/** Decides whether a conversation belongs to an application or to the workspace. */
import { BUILT_IN, type ApplicationId } from './application.ts';

/** The server creates a keyed group for each user's reminders. */
export const REMINDER_KEY_PREFIX = 'parley:reminders:';

interface ConversationOrigin {
  readonly application: ApplicationId;
  readonly key: string;
  /** The users of a direct conversation, or the creator of a group. */
  readonly founderUserIds: readonly string[];
}

export interface AccountOrigin {
  readonly userId: string;
  readonly external?: { readonly id: string } | undefined;
  readonly wasAppUser?: boolean | undefined;
}

/** Includes erased users, because a conversation never changes its owner. */
export function isOrWasAppUser({ external, wasAppUser }: AccountOrigin): boolean {
  return external !== undefined || wasAppUser === true;
}

/** Whether a backend reads the conversation even if no member does. A user's reminders are not an application's record. */
export function isApplicationRecord(
  origin: ConversationOrigin,
  isAppUser: (userId: string) => boolean,
): boolean {
  return isApplicationOwned(origin, isAppUser) && !origin.key.startsWith(REMINDER_KEY_PREFIX);
}

/**
 * The built-in application shares its number with the workspace. It owns its keyed groups, the groups that its users
 * created and their direct conversations. `isAppUser` must follow `isOrWasAppUser`, and be false for an unknown ID.
 */
export function isApplicationOwned(
  { application, key, founderUserIds }: ConversationOrigin,
  isAppUser: (userId: string) => boolean,
): boolean {
  if (application !== BUILT_IN) return true;
  return key === '' ? founderUserIds.some(isAppUser) : !key.startsWith(REMINDER_KEY_PREFIX);
}
