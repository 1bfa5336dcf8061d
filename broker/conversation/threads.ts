/**
 * Applies replies, their edits and deletions, follows and read markers to threads. Each change rewrites the root's overlay
 * (thread-state.ts) and the conversation's thread index (thread-index.ts), so both must be in the target cache.
 */
import { sameBytes } from '../../core/bytes.ts';
import type { SendView, UpdateThreadCommand } from '../../core/commands/command.ts';
import { invariant } from '../../core/invariant.ts';
import { isMessage, ROW_FLAG, RowView } from '../../core/commands/row.ts';
import {
  createRejection,
  registerResult,
  reject,
  type ApplyContext,
  type Rejection,
} from './apply-context.ts';
import type { ApplyResult, ThreadChange } from './contract.ts';
import type { MentionChange } from './edited-mentions.ts';
import { FEATURE_LEVEL } from './features.ts';
import { checkMembership } from './group.ts';
import { decodeOverlay, encodeOverlay, getMentions, type Overlay } from './overlay.ts';
import { THREAD_INDEX_SEQUENCE, updateThreadIndex } from './thread-index.ts';
import {
  decodeThread,
  encodeThread,
  FOLLOW,
  getLastReplySequence,
  THREAD_REPLIES_MAX,
  type ThreadMember,
  type ThreadState,
} from './thread-state.ts';

interface OpenThread {
  readonly row: RowView;
  readonly overlay: Overlay;
  readonly state: ThreadState;
}

/** Returns an error if the send is a thread reply that the member at the cursor cannot add. */
export function checkThreadReply(context: ApplyContext, send: SendView): Rejection | undefined {
  if (send.threadRoot === 0) return undefined;
  const thread = resolveRoot(context, send.threadRoot, 'threadRoot');
  if ('is' in thread) return thread;
  if (thread.state.replies.length < THREAD_REPLIES_MAX) return undefined;
  return createRejection(
    'QUOTA_EXCEEDED',
    `the thread has reached the limit of ${THREAD_REPLIES_MAX} replies: start a new thread`,
    { repliesMax: THREAD_REPLIES_MAX },
  );
}

/** Adds a row that was just appended to its thread. Moves the member cursor. */
export function addReply(context: ApplyContext, reply: RowView): ThreadChange {
  const { live } = context;
  const { sequence, timeMs, mentions, threadRoot } = reply;
  const thread = openThread(context, threadRoot);
  const { state } = thread;
  const author = getMember(context, state, live.findSlot(thread.row.sender, 0));
  if (author.follow === FOLLOW.unset) follow(state, author);
  for (const slot of listDefaultFollowers(context, thread)) {
    const member = getMember(context, state, slot);
    if (member.follow === FOLLOW.unset) follow(state, member);
  }
  const mentioned = listMentioned(context, mentions, threadRoot);
  for (const slot of mentioned) follow(state, getMember(context, state, slot));
  recordMentions(context, state, mentioned, reply);
  const slot = live.findSlot(reply.sender, 0);
  follow(state, getMember(context, state, slot));
  state.replies.push({ sequence, timeMs, slot, isSilent: reply.has(ROW_FLAG.silent) });
  state.changeSequence = sequence;
  return { ...storeThread(context, thread, reply), audience: 'followers' };
}

/**
 * Makes the members whom an edit mentions for the first time follow the message's thread. An edited reply becomes unread
 * for a new follower. A root without replies gets its followers with the first reply. Moves the member cursor.
 */
export function followEditedMentions(
  context: ApplyContext,
  message: RowView,
  { before, after }: MentionChange,
): Pick<ApplyResult, 'thread'> {
  const root = message.threadRoot || message.sequence;
  const known = new Set(listMentioned(context, before.users, root));
  known.add(context.live.findSlot(message.sender, 0));
  const added = listMentioned(context, after.users, root).filter((slot) => !known.has(slot));
  if (added.length === 0) return {};
  const thread = openThread(context, root);
  const { state } = thread;
  const followers = added.filter((slot) => state.members.get(slot)?.follow !== FOLLOW.on);
  if (state.replies.length === 0) return {};
  const readThrough = root === message.sequence ? undefined : message.sequence - 1;
  for (const slot of followers) follow(state, getMember(context, state, slot), readThrough);
  const isRecorded = root !== message.sequence && recordMentions(context, state, added, message);
  if (followers.length === 0 && !isRecorded) return {};
  return { thread: { ...storeThread(context, thread), audience: 'followers' } };
}

/** Removes a message that was just deleted from its thread, if it has one. */
export function removeReply(context: ApplyContext, reply: RowView): Pick<ApplyResult, 'thread'> {
  const { header } = context.live;
  const { threadRoot, sequence } = reply;
  if (threadRoot < Math.max(1, header.firstKept)) return {};
  const thread = openThread(context, threadRoot);
  const { state } = thread;
  state.replies = state.replies.filter((each) => each.sequence !== sequence);
  state.changeSequence = header.head;
  return { thread: { ...storeThread(context, thread), audience: 'readers' } };
}

export function applyThreadUpdate(
  context: ApplyContext,
  { caller, root, following, readThrough }: UpdateThreadCommand,
): ApplyResult {
  const thread = checkMembership(context, caller) ?? resolveRoot(context, root, 'root');
  if ('is' in thread) return reject(context, thread);
  const { state } = thread;
  const member = getMember(context, state, context.live.member.slot);
  const before = { ...member };
  // An explicit marker leaves later replies unread, such as an encrypted reply that mentions the caller.
  if (following === true && readThrough > 0) member.follow = FOLLOW.on;
  else if (following === true) follow(state, member);
  else if (following === false) member.follow = FOLLOW.off;
  const marker = Math.min(readThrough, getLastReplySequence(state));
  member.readThrough = Math.max(member.readThrough, marker);
  const result = { conversation: context.conversation, answer: registerResult(context) };
  if (member.follow === before.follow && member.readThrough === before.readThrough) return result;
  const change = { ...storeThread(context, thread), audience: member.user };
  const isRead = member.readThrough !== before.readThrough;
  const level = isRead ? FEATURE_LEVEL.notificationRule : FEATURE_LEVEL.syncedFollows;
  if (context.settings.featureLevel < level) return { ...result, thread: change };
  // Sync reports this change to the user's devices. The journal reports it to the push worker, which dismisses the
  // notification for a reply that is now read.
  const { live } = context;
  live.member.ownChangeIndex = context.index;
  live.markMemberDirty(live.member.slot);
  return { ...result, thread: change, registers: [{ user: member.user, what: 'hiddenMarks' }] };
}

/** Lets Activity find an unread mention without reading every reply. Returns true if the state changed. */
function recordMentions(
  context: ApplyContext,
  state: ThreadState,
  slots: readonly number[],
  reply: RowView,
): boolean {
  if (!keepsUnreadThreads(context) || reply.has(ROW_FLAG.silent)) return false;
  let isChanged = false;
  for (const slot of slots) {
    const member = getMember(context, state, slot);
    const known = Math.max(member.readThrough, member.lastMention ?? 0);
    if (reply.sequence <= known || sameBytes(member.user, reply.sender)) continue;
    member.lastMention = reply.sequence;
    isChanged = true;
  }
  return isChanged;
}

function keepsUnreadThreads({ settings }: ApplyContext): boolean {
  return settings.featureLevel >= FEATURE_LEVEL.unreadThreads;
}

function supportsNotificationRule({ settings }: ApplyContext): boolean {
  return settings.featureLevel >= FEATURE_LEVEL.notificationRule;
}

/** Returns the slots that follow unless they opted out: every member of a DM, or else the members whom the root mentions. */
function listDefaultFollowers(context: ApplyContext, { row, overlay }: OpenThread): number[] {
  if (!supportsNotificationRule(context)) return [];
  const { live } = context;
  const { isDirect, isGroupDm, slotCount } = live.header;
  if (!isDirect && !isGroupDm)
    return listMentioned(context, getMentions(row, overlay).users, row.sequence);
  const slots: number[] = [];
  for (let slot = 0; slot < slotCount; slot++) {
    live.seekMember(slot);
    if (live.member.isPresent && live.firstReadable <= row.sequence) slots.push(slot);
  }
  return slots;
}

/** Returns the slots of the users who are current members and can read the root. */
function listMentioned({ live }: ApplyContext, users: Uint8Array, root: number): number[] {
  const slots: number[] = [];
  for (let at = 0; at < users.length; at += 16)
    if (live.seekUser(users, at) && live.member.isPresent && live.firstReadable <= root)
      slots.push(live.member.slot);
  return slots;
}

/** By default, the replies that exist when a member starts to follow do not count as unread. */
function follow(
  state: ThreadState,
  member: ThreadMember,
  readThrough = getLastReplySequence(state),
): void {
  if (member.follow === FOLLOW.on) return;
  member.follow = FOLLOW.on;
  member.readThrough = Math.max(member.readThrough, readThrough);
}

/** Adds the member to the thread if necessary. */
function getMember({ live }: ApplyContext, { members }: ThreadState, slot: number): ThreadMember {
  const known = members.get(slot);
  if (known !== undefined) return known;
  live.seekMember(slot);
  const member = { user: live.member.user.slice(), follow: FOLLOW.unset, readThrough: 0 };
  members.set(slot, member);
  return member;
}

function resolveRoot(context: ApplyContext, root: number, field: string): OpenThread | Rejection {
  const { firstReadable, header } = context.live;
  const isReadable = root >= Math.max(1, firstReadable) && root <= header.head;
  const thread = isReadable ? openThread(context, root) : undefined;
  if (thread === undefined || !isMessage(thread.row))
    return createRejection('MESSAGE_UNKNOWN', `${field} is not a message that you can read`);
  if (thread.row.threadRoot === 0) return thread;
  const message = `${field} is a reply, and threads cannot be nested: use the root of its thread`;
  return createRejection('BAD_FIELD', message, { field });
}

function openThread({ live, targets }: ApplyContext, root: number): OpenThread {
  const target = targets.get(live.resident, root);
  invariant(target !== undefined, 'threads.root-resident', { root });
  const overlay = decodeOverlay(target.overlay);
  return { row: new RowView(target.row), overlay, state: decodeThread(overlay.thread) };
}

/**
 * The change index holds one row per sequence number, so only a new `reply` moves the root in that index. A deleted
 * reply occupies the position itself, and an update has no sequence number. A root that never changed uses its own.
 */
function storeThread(
  context: ApplyContext,
  { row, overlay, state }: OpenThread,
  reply?: RowView,
): Omit<ThreadChange, 'audience'> {
  const { live, targets } = context;
  const root = row.sequence;
  const isFirstChange = overlay.changeSequence === 0;
  const change = reply ?? (isFirstChange ? row : undefined);
  const changeSequence = change?.sequence ?? overlay.changeSequence;
  const changeTimeMs = change?.timeMs ?? overlay.changeTimeMs;
  const thread = encodeThread(state);
  const value = encodeOverlay({ ...overlay, changeSequence, changeTimeMs, thread });
  targets.setOverlay(live.resident, root, value);
  if (isFirstChange) {
    live.header.overlayCount += 1;
    live.markHeaderDirty();
  }
  const before = targets.get(live.resident, THREAD_INDEX_SEQUENCE);
  invariant(before !== undefined, 'threads.index-resident', { root });
  const options = { firstKept: live.header.firstKept, keepsUnread: keepsUnreadThreads(context) };
  const { index, evicted } = updateThreadIndex(before.overlay, { root, state }, options);
  targets.setOverlay(live.resident, THREAD_INDEX_SEQUENCE, index);
  return { root, state, overlay: value, changeSequence, index, evicted };
}
