/** Applies the settings for who can create channels and who can notify a whole conversation. */
import { ParleyError } from '../../core/errors.ts';
import type { Caller } from '../methods/caller.ts';
import type { Routine } from '../routines/routine.ts';
import { findOwnView } from '../roles/server-admins.ts';
import { isExempt, readStanding, type SpamContext } from './outreach.ts';
import {
  NEW_ACCOUNT_DAYS,
  SMALL_GROUP_MEMBERS_MAX,
  spamError,
  type AllowedUsers,
  type Standing,
} from '../validation/spam-limits.ts';

const WAIT = `Try again when your account is ${NEW_ACCOUNT_DAYS} days old, or ask an admin.`;

/** Passes if the conversation is already a channel, so that a retry returns its original result. */
export function* requireChannelCreator(
  key: Uint8Array,
  caller: Caller,
  context: SpamContext,
): Routine<void> {
  const allowed = context.limits.channelCreators;
  if (allowed === 'everyone' || isExempt(caller, context)) return;
  if ((yield* findOwnView(key, caller))?.channel === true) return;
  if (isAllowed(allowed, yield* readStanding(caller))) return;
  const limit = 'channel-creators';
  throw allowed === 'admins'
    ? new ParleyError('ROLE_REQUIRED', 'Only server admins can create channels. Ask an admin.', {
        limit,
      })
    : new ParleyError('ROLE_REQUIRED', `New accounts cannot create channels. ${WAIT}`, {
        limit,
        days: NEW_ACCOUNT_DAYS,
      });
}

export function requireChannelMention(allowed: AllowedUsers, standing: Standing): void {
  if (isAllowed(allowed, standing)) return;
  if (allowed === 'established') throw newAccountMentionError();
  const text = 'Only admins can notify everyone here. Remove the mention, or ask an admin.';
  throw spamError('channel-mentions', text);
}

export function newAccountMentionError(): ParleyError {
  const text = `Accounts under ${NEW_ACCOUNT_DAYS} days old and guests cannot notify everyone here. Remove the mention, or ask an admin.`;
  return spamError('channel-mentions', text, { days: NEW_ACCOUNT_DAYS });
}

/** Returns the fields of `Users.GetPermissions` that let a client hide what the server would reject. */
export function* listRestrictions(
  caller: Caller,
  context: SpamContext,
): Routine<{ denied?: string[]; mentionAllMembersMax?: number }> {
  const { spamProtection, channelCreators, channelMentions } = context.limits;
  const isOpen = channelCreators === 'everyone' && channelMentions === 'everyone';
  if ((isOpen && spamProtection === 'off') || isExempt(caller, context)) return {};
  const standing = yield* readStanding(caller);
  return {
    denied: [
      ...(isAllowed(channelCreators, standing) ? [] : ['create_channels']),
      ...(isAllowed(channelMentions, standing) ? [] : ['mention_all']),
    ],
    mentionAllMembersMax:
      spamProtection === 'on' && standing === 'new' ? SMALL_GROUP_MEMBERS_MAX : 0,
  };
}

function isAllowed(allowed: AllowedUsers, standing: Standing): boolean {
  return allowed === 'everyone' || standing === 'admin' || allowed === standing;
}
