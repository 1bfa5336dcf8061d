/** Applies a backend's mutes to calls, buttons, hidden commands and incoming webhooks. The log applies them to a member's own writes. */
import { NO_ID } from '../../core/commands/command.ts';
import { ParleyError } from '../../core/errors.ts';
import { encodeId, parseId } from '../../core/ids.ts';
import type { Caller } from '../methods/caller.ts';
import { query, type Routine } from '../routines/routine.ts';

interface Mute {
  readonly userId: string;
  /** Infinity for a ban. */
  readonly untilMs: number;
}

/** Includes banned users, who remain members of a DM. This reads as the server, so check the requester's access first. */
export function* listMutedMembers(
  conversationId: string,
  requester: Caller,
  nowMs: number,
): Routine<readonly string[]> {
  return (yield* listMutes(conversationId, requester, nowMs)).map(({ userId }) => userId);
}

function* listMutes(conversationId: string, requester: Caller, nowMs: number): Routine<Mute[]> {
  const key = parseId('cnv', conversationId, 'conversationId');
  const caller = { ...requester, user: NO_ID, device: NO_ID };
  const request = { conversation: key, withRestrictions: true };
  const { restrictions } = yield* query({ method: 'Link.Details', key, caller, request });
  return restrictions.flatMap(({ user, isBanned, mutedUntilMs }) =>
    isBanned || mutedUntilMs > nowMs
      ? { userId: encodeId('usr', user), untilMs: isBanned ? Infinity : mutedUntilMs }
      : [],
  );
}

export function* requireUnmuted(
  conversationId: string,
  caller: Caller,
  nowMs: number,
): Routine<void> {
  const mutes = yield* listMutes(conversationId, caller, nowMs);
  const untilMs = mutes.find(({ userId }) => userId === caller.userId)?.untilMs;
  if (untilMs === undefined) return;
  throw new ParleyError(
    'ROLE_REQUIRED',
    'you are muted or banned in this conversation: contact a moderator',
    untilMs === Infinity ? {} : { mutedUntilMs: untilMs },
  );
}
