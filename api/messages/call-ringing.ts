/** Decides where a call rings, and keeps a call that rang nobody from notifying anyone as a missed call. */
import { CALL_SCHEMA } from '../../core/portable/messages/call-record.ts';
import { ParleyError } from '../../core/errors.ts';
import { GROUP_DM_MEMBERS_MAX } from '../../core/rules/group-dm.ts';
import type { Caller } from '../methods/caller.ts';
import type { Content } from '../methods/contract.ts';
import { query, type Routine } from '../routines/routine.ts';
import { UNREADABLE } from '../routines/read-message.ts';
import type { PreparedSend } from './send.ts';

/** A private group rings if it is no larger than a group DM can be. */
export const RINGING_MEMBERS_MAX: number = GROUP_DM_MEMBERS_MAX;

export function shouldRing(conversation: {
  readonly channel: boolean;
  readonly memberCount: number;
}): boolean {
  return !conversation.channel && conversation.memberCount <= RINGING_MEMBERS_MAX;
}

/** A missed call is the only call message that is not silent. */
export function isMissedCall(content: Content | undefined): boolean {
  return content?.message?.custom?.schema === CALL_SCHEMA && !content.message.silent;
}

/** Returns a silent copy if calls in the conversation do not ring. Clients of 0.3.0 report every unanswered call as missed. */
export function* silenceMissedCall(
  { conversation: key, conversationId, peer }: PreparedSend,
  caller: Caller,
  content: Content | undefined,
): Routine<Content | undefined> {
  if (peer !== undefined || content?.message === undefined) return undefined;
  try {
    const request = { conversationId };
    if (shouldRing(yield* query({ method: 'Conversations.Get', key, caller, request })))
      return undefined;
    return { ...content, message: { ...content.message, silent: true } };
  } catch (error) {
    // The log rejects this send.
    if (error instanceof ParleyError && UNREADABLE.has(error.reason)) return undefined;
    throw error;
  }
}
