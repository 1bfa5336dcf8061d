/** A call's state and its transitions, as pure functions. */
import { ParleyError } from '../../../core/errors.ts';
import { SYSTEM_USER_ID } from '../../../core/rules/system-user.ts';
import type { Plain } from '../../../proto/codec.ts';
import type { CallState } from '../../../proto/gen/parley/client/v1/calls_pb.ts';

export interface Participant {
  readonly participantId: string;
  readonly userId: string;
  readonly deviceId: string;
  readonly heartbeatMs: number;
}

export interface Call {
  readonly callId: string;
  readonly conversationId: string;
  readonly callerUserId: string;
  readonly isDirect: boolean;
  /** True if the call rings nobody. Every member sees it in their list. */
  readonly isSilent?: boolean;
  /** In a silent call, the conversation's size at the last heartbeat. New members need a hint. */
  readonly memberCount?: number;
  /** True if every callee uses only the mobile app, and lets the caller see that. */
  readonly isMobileOnly?: boolean;
  readonly video: boolean;
  readonly startMs: number;
  readonly startSequence: number;
  readonly answerMs?: number;
  /** When the first participant returned after all of them were silent. */
  readonly resumeMs?: number;
  /** The users who see the call in their list without joining it. */
  readonly invited: readonly string[];
  /** The invited users whose devices ring until they answer or decline. */
  readonly ringing: readonly string[];
  readonly participants: readonly Participant[];
  readonly endReason?: 'ended' | 'declined' | 'busy';
  readonly endedBy?: string;
}

export const LEASE_MS = 60_000;
/** Longer than the SDK's own timeout, so that a caller who is still connected reports the missed call. */
export const RING_MS = 50_000;
const PARTICIPANTS_MAX = 6;
/** A participant who is silent for this long no longer rings others, counts as busy or excludes their other devices. */
const RESPONSIVE_MS = 20_000;

export function listResponsive(call: Call, nowMs: number): readonly Participant[] {
  return call.participants.filter(({ heartbeatMs }) => nowMs - heartbeatMs < RESPONSIVE_MS);
}

export function listAudience({ invited, participants }: Call): readonly string[] {
  return [...new Set([...invited, ...participants.map(({ userId }) => userId)])];
}

export function addParticipant(call: Call, joiner: Participant): Call {
  const { userId, deviceId, participantId, heartbeatMs: nowMs } = joiner;
  if (!isLive(call, nowMs)) throw createEndedError();
  if (listResponsive(call, nowMs).some((own) => own.userId === userId && own.deviceId !== deviceId))
    throw new ParleyError('VERSION_CONFLICT', 'you joined on another device: leave there first');
  const others = call.participants.filter((other) => other.userId !== userId);
  if (others.some((other) => other.participantId === participantId))
    throw new ParleyError('IDEMPOTENCY_CONFLICT', 'participantId is in use: generate a new one');
  if (others.length >= PARTICIPANTS_MAX)
    throw new ParleyError(
      'GROUP_FULL',
      `the call has ${PARTICIPANTS_MAX} participants: join when someone leaves`,
    );
  return {
    ...(others.length > 0 && { answerMs: nowMs }),
    ...resumeCall(call, nowMs),
    ringing: call.ringing.filter((id) => id !== userId),
    participants: [...others, joiner],
  };
}

/** A direct call ends when either participant leaves, and a group call when the last one does. */
export function removeParticipants(call: Call, isRemoved: (each: Participant) => boolean): Call {
  const removed = call.participants.find(isRemoved);
  if (removed === undefined) return call;
  const participants = call.participants.filter((each) => !isRemoved(each));
  if (!call.isDirect && participants.length > 0) return { ...call, participants };
  return { ...endCall(call, 'ended'), endedBy: removed.participantId };
}

/** Returns the same object if the call does not name the user. */
export function removeErasedUser(call: Call, userId: string): Call {
  const isCaller = call.callerUserId === userId;
  if (!isCaller && !listAudience(call).includes(userId)) return call;
  const left = removeParticipants(declineCall(call, userId), (each) => each.userId === userId);
  return {
    ...left,
    invited: left.invited.filter((id) => id !== userId),
    ...(isCaller && { callerUserId: SYSTEM_USER_ID, ringing: [] }),
  };
}

/** If everyone is silent, the server may have been unavailable while media kept flowing, so nobody expires. */
export function expireParticipants(call: Call, nowMs: number): Call {
  if (listResponsive(call, nowMs).length === 0) return call;
  const { resumeMs = 0 } = call;
  return removeParticipants(
    call,
    ({ heartbeatMs }) => nowMs - Math.max(heartbeatMs, resumeMs) >= LEASE_MS,
  );
}

/** Gives everyone a full lease to reconnect after an outage. Apply this before recording a heartbeat. */
export function resumeCall(call: Call, nowMs: number): Call {
  return listResponsive(call, nowMs).length > 0 ? call : { ...call, resumeMs: nowMs };
}

/** A call that is not live cannot be listed or joined, but its participants can resume it. */
export function isLive(call: Call, nowMs: number): boolean {
  return call.participants.some(({ heartbeatMs }) => nowMs - heartbeatMs < LEASE_MS);
}

/** Has no effect if the user has already answered on another device. */
export function declineCall(call: Call, userId: string): Call {
  if (!call.ringing.includes(userId)) return call;
  if (call.isDirect) return endCall(call, 'declined');
  return { ...call, ringing: call.ringing.filter((id) => id !== userId) };
}

export function endCall(call: Call, endReason: NonNullable<Call['endReason']>): Call {
  return { ...call, endReason, participants: [], ringing: [] };
}

export function toCallState(call: Call, viewerId: string, nowMs: number): Plain<CallState> {
  const { callId, conversationId, callerUserId, video, endReason = '', endedBy = '' } = call;
  const isRinging = nowMs - call.startMs < RING_MS && listResponsive(call, nowMs).length > 0;
  const ring = isRinging ? 'ringing' : 'missed';
  return {
    callId,
    conversationId,
    callerUserId,
    video,
    silent: call.isSilent === true,
    mobileOnly: call.isMobileOnly === true && viewerId === callerUserId,
    endReason,
    endedBy,
    participants: call.participants.map(({ participantId, userId }) => ({ participantId, userId })),
    ring: call.ringing.includes(viewerId) ? ring : '',
    durationMs: Math.max(0, Math.round(nowMs - (call.answerMs ?? nowMs))),
  };
}

export function createEndedError(): ParleyError {
  return new ParleyError(
    'MESSAGE_UNKNOWN',
    'the call has ended or the participant has left: list your calls again',
  );
}
