/**
 * A server admin who has joined a channel acts as one of its admins. The role is checked on every request and never
 * stored in the channel, so a demotion takes effect immediately. The log ignores the role outside channels.
 */
import { ParleyError } from '../../core/errors.ts';
import type { Plain } from '../../proto/codec.ts';
import type { Conversation } from '../../proto/gen/parley/v1/types_pb.ts';
import { type Caller } from '../methods/caller.ts';
import { callChannels, query, type Routine } from '../routines/routine.ts';
import { encodeId } from '../../core/ids.ts';

type View = Plain<Conversation>;

export function isManager({ me }: View): boolean {
  return me?.role === 'owner' || me?.role === 'admin';
}

/** Whether the user manages the conversation only as a server admin. `view` is that user's view of it. */
export function* managesAsServerAdmin(view: View | undefined, userId: string): Routine<boolean> {
  if (view?.channel !== true || !view.me?.role || isManager(view)) return false;
  return yield* callChannels('isServerAdmin', userId);
}

/** Like `managesAsServerAdmin`, but also records the action in the audit log. Mark the command with the result. */
export function* overrideRole(
  view: View | undefined,
  caller: Caller,
  action: string,
  targets: readonly string[] = [],
): Routine<boolean> {
  if (view === undefined || !(yield* managesAsServerAdmin(view, caller.userId))) return false;
  yield* recordOverride(view.conversationId, caller, action, targets);
  return true;
}

export function recordOverride(
  conversationId: string,
  { userId, deviceId }: Caller,
  action: string,
  targets: readonly string[] = [],
): Routine<void> {
  return callChannels('recordOverride', { userId, deviceId, conversationId, action, targets });
}

export function hasMemberRight(view: View, right: 'membersCanPin' | 'membersCanSetTopic'): boolean {
  return view[right] && view.me?.role === 'member' && view.settings?.send !== 'admins';
}

/** Returns undefined if the caller cannot read the conversation. The log then reports the reason. */
export function* findOwnView(key: Uint8Array, caller: Caller): Routine<View | undefined> {
  const request = { conversationId: encodeId('cnv', key) };
  try {
    return yield* query({ method: 'Conversations.Get', key, caller, request });
  } catch (error) {
    const { reason } = error instanceof ParleyError ? error : {};
    if (reason === 'CONVERSATION_UNKNOWN' || reason === 'NOT_A_MEMBER') return undefined;
    throw error;
  }
}

/** A database outage denies the override, because a pin that waits would hold up the rest of the sender's outbox. */
export function* overridePinRole(key: Uint8Array, caller: Caller): Routine<boolean> {
  const view = yield* findOwnView(key, caller);
  if (view === undefined || hasMemberRight(view, 'membersCanPin')) return false;
  try {
    return yield* overrideRole(view, caller, 'pin');
  } catch (error) {
    if (error instanceof ParleyError) return false;
    throw error;
  }
}
