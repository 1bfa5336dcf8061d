/** The limits of spam protection, their errors, and the interface of the ledger that counts toward them. */
import { ParleyError } from '../../core/errors.ts';
import { DAY, MINUTE } from '../../core/units.ts';

export type AllowedUsers = 'everyone' | 'established' | 'admins';

export interface SpamSettings {
  readonly spamProtection: 'off' | 'on';
  readonly channelCreators: AllowedUsers;
  readonly channelMentions: AllowedUsers;
}

export type Standing = 'new' | 'established' | 'admin';

export const SPAM_LIMITS = ['contacts', 'members', 'conversations'] as const;
export type SpamLimit = (typeof SPAM_LIMITS)[number];

/** Lists distinct items for each limit. An item counts only once, however often it is repeated. Contacts are user IDs. */
export type Outreach = Readonly<Partial<Record<SpamLimit, readonly string[]>>>;

export interface SpamLedger {
  /** Counts all items, or rejects with MESSAGE_REFUSED and counts none. An empty outreach only reads the standing. */
  countOutreach(userId: string, outreach: Outreach): Promise<Standing>;
}

export const NEW_ACCOUNT_DAYS = 3;
export const WINDOW_MS: number = DAY;
export const DAILY_MAX = {
  new: { contacts: 25, members: 100, conversations: 15 },
  established: { contacts: 100, members: 500, conversations: 50 },
} as const;
/** Mentions are free in a private group of up to this size, and a new account can notify all of a channel of this size. */
export const SMALL_GROUP_MEMBERS_MAX = 25;

/** The reason is final, so clients do not hold back later messages, and they display its `text`. */
export function spamError(
  limit: string,
  text: string,
  details: Readonly<Record<string, number>> = {},
): ParleyError {
  return new ParleyError('MESSAGE_REFUSED', text, { limit, text, ...details });
}

/** `retry` is undefined if the request exceeds the limit by itself. */
export function dailyLimitError(
  limit: SpamLimit,
  max: number,
  retry?: { readonly timeMs: number; readonly nowMs: number },
): ParleyError {
  const action = {
    contacts: `message, add or mention ${max} new people`,
    members: `add ${max} members`,
    conversations: `create ${max} groups and channels`,
  }[limit];
  const rule = `To prevent spam, you can ${action} per day.`;
  if (retry === undefined)
    return spamError(`spam-${limit}`, `${rule} Choose fewer people, or ask an admin.`, { max });
  const hours = Math.ceil((retry.timeMs - retry.nowMs) / (60 * MINUTE));
  const text = `${rule} Try again in ${hours > 1 ? `${hours} hours` : 'an hour'}.`;
  return spamError(`spam-${limit}`, text, { max, retryTimeMs: retry.timeMs });
}
