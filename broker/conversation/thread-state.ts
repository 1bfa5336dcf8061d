/**
 * A thread's replies and followers, stored in the overlay of its root message (docs/decisions/0063). This is an on-disk
 * format, covered by golden tests:
 *
 * - u53 sequence number of the last row that added or removed a reply
 * - u32 count, then each reply: u53 sequence number, u53 timestamp, u32 sender slot, u8 that is 1 if it is silent
 * - u32 count, then each member: 16-byte user ID, u32 slot, u8 FOLLOW value, u53 read marker
 * - until the end, each member with an unread mention: u32 slot, u53 sequence number of the last one
 */
import { ByteReader, ByteWriter } from '../../core/bytes.ts';

/** Every change rewrites the whole list, so the list must stay small. */
export const THREAD_REPLIES_MAX = 5000;

/** `unset` differs from `off` for the members who follow unless they opted out, such as the root's author. */
export const FOLLOW = { unset: 0, on: 1, off: 2 } as const;

const REPLY_BYTES = 21;
const MEMBER_BYTES = 29;
const PARTICIPANTS_MAX = 5;

interface ThreadReply {
  readonly sequence: number;
  readonly timeMs: number;
  readonly slot: number;
  /** Silent and imported replies never count as unread. */
  readonly isSilent: boolean;
}

export interface ThreadMember {
  readonly user: Uint8Array;
  follow: number;
  readThrough: number;
  /** No later reply mentions the member. This reply may have lost its mention. Stored only while it is unread. */
  lastMention?: number;
}

export interface ThreadState {
  changeSequence: number;
  /** The replies that are not deleted, oldest first. */
  replies: ThreadReply[];
  /** The users who replied to, followed or read the thread, by member slot. */
  readonly members: Map<number, ThreadMember>;
}

export function encodeThread({ changeSequence, replies, members }: ThreadState): Uint8Array {
  const out = new ByteWriter(16 + replies.length * REPLY_BYTES + members.size * MEMBER_BYTES);
  out.u53(changeSequence).u32(replies.length);
  for (const { sequence, timeMs, slot, isSilent } of replies)
    out.u53(sequence).u53(timeMs).u32(slot).u8(Number(isSilent));
  out.u32(members.size);
  for (const [slot, { user, follow, readThrough }] of members)
    out.raw(user).u32(slot).u8(follow).u53(readThrough);
  for (const [slot, { readThrough, lastMention = 0 }] of members)
    if (lastMention > readThrough) out.u32(slot).u53(lastMention);
  return out.finish();
}

/** Returns a new object, which the caller may change. A message without a thread has no bytes to pass. */
export function decodeThread(bytes: Uint8Array | undefined): ThreadState {
  if (bytes === undefined) return { changeSequence: 0, replies: [], members: new Map() };
  const input = new ByteReader(bytes);
  const changeSequence = input.u53();
  const replies = input.list(input.u32(), REPLY_BYTES, () => ({
    sequence: input.u53(),
    timeMs: input.u53(),
    slot: input.u32(),
    isSilent: input.u8() === 1,
  }));
  const entries = input.list(input.u32(), MEMBER_BYTES, () => {
    const user = input.raw(16);
    return [input.u32(), { user, follow: input.u8(), readThrough: input.u53() }] as const;
  });
  const members = new Map<number, ThreadMember>(entries);
  while (input.remaining > 0) {
    const [member, lastMention] = [members.get(input.u32()), input.u53()];
    if (member !== undefined) member.lastMention = lastMention;
  }
  return { changeSequence, replies, members };
}

export function getLastReplySequence({ replies }: ThreadState): number {
  return replies.at(-1)?.sequence ?? 0;
}

export function listFollowers({ members }: ThreadState): [slot: number, member: ThreadMember][] {
  return [...members].filter(([, { follow }]) => follow === FOLLOW.on);
}

/** Returns the part of a thread's summary that is the same for every reader. */
export function summarizeReplies({ replies, members }: ThreadState): {
  readonly replyCount: number;
  readonly lastSequence: number;
  readonly lastTimeMs: number;
  readonly participants: readonly Uint8Array[];
} {
  const slots = new Set<number>();
  replies.findLast(({ slot }) => slots.add(slot).size === PARTICIPANTS_MAX);
  const { sequence: lastSequence = 0, timeMs: lastTimeMs = 0 } = replies.at(-1) ?? {};
  const participants = [...slots].flatMap((slot) => members.get(slot)?.user ?? []);
  return { replyCount: replies.length, lastSequence, lastTimeMs, participants };
}

/** Returns one member's state. The replies that the member has `hidden` are not unread. */
export function getFollowerState(
  { replies, members }: ThreadState,
  slot: number,
  hidden?: ReadonlySet<number>,
): { readonly following: boolean; readonly readThrough: number; readonly unreadCount: number } {
  const { follow, readThrough = 0 } = members.get(slot) ?? {};
  if (follow !== FOLLOW.on) return { following: false, readThrough, unreadCount: 0 };
  let unreadCount = 0;
  for (let i = replies.length - 1; i >= 0; i--) {
    const reply = replies[i] as ThreadReply;
    if (reply.sequence <= readThrough) break;
    if (reply.slot !== slot && !reply.isSilent && hidden?.has(reply.sequence) !== true)
      unreadCount++;
  }
  return { following: true, readThrough, unreadCount };
}
