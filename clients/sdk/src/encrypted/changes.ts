/**
 * Pure functions that apply members' changes to encrypted messages. The server cannot read these messages, so the
 * device has to apply the changes. For each member and message, the newest row wins, so the result is the same even if
 * rows are reordered or duplicated.
 */
import { parseVote, getVoteEmoji } from '../../../../core/portable/messages/poll-votes.ts';
import type {
  Body,
  Message,
  ReactionCount,
  Sequence,
  TextMessage,
  UserId,
} from '../protocol/contract.ts';
import { applyControl, applyReaction } from '../log/message-merge.ts';
import { canonicalEmoji } from '../../../../core/portable/text/emoji-forms.ts';
import { findVotedOption, type Poll } from '../protocol/poll.ts';

type ReactionRows = readonly (readonly [emoji: string, row: number])[];

/** One member's changes to one message. */
export interface MemberChanges {
  readonly edit?: {
    readonly row: Sequence;
    readonly timeMs: number;
    readonly message: TextMessage;
  };
  /** The rows of earlier edits that `edit` superseded. They must be deleted along with the message. */
  readonly olderEdits?: readonly Sequence[];
  /** The newest row for each emoji. Negative if that row removed the emoji. */
  readonly reactions?: ReactionRows;
  /**
   * The oldest encrypted row for each emoji, with the same sign convention as `reactions`. Only set for messages sent
   * before encryption was turned on. If that row removed the emoji, this member's reaction is still included in the
   * server's count.
   */
  readonly firstReactions?: ReactionRows;
}

/** A decrypted edit or reaction. */
export interface ChangeRow {
  readonly sequence: Sequence;
  readonly timeMs?: number;
  readonly body: Body;
  /** True if the target message was sent before encryption was turned on. */
  readonly isOfHistory?: boolean;
}

/** A plaintext message, with the server's reaction counts kept separately from the merged counts. */
type HistoryMessage = Message & { readonly plaintextReactions?: readonly ReactionCount[] };

/** The changes to one message, keyed by member. */
export type MessageChanges = ReadonlyMap<UserId, MemberChanges>;

/** Limitation: the maximum number of emoji per member on one message, not counting votes. Additional emoji are not shown. */
const EMOJIS_MAX = 40;
/** Limitation: the maximum number of superseded edits per message that are tracked for deletion. */
const OLDER_EDITS_MAX = 1_000;

export function getEditRows({ edit, olderEdits = [] }: MemberChanges): readonly Sequence[] {
  return edit === undefined ? olderEdits : [...olderEdits, edit.row];
}

/** Returns the same object if the row does not change anything. */
export function withChange(before: MemberChanges, row: ChangeRow): MemberChanges {
  const held = row.isOfHistory === true ? withFirstReaction(before, row) : before;
  const { sequence, timeMs = 0, body } = row;
  if (body.edit !== undefined) {
    const rows = getEditRows(held);
    if (rows.includes(sequence)) return held;
    const incoming = { row: sequence, timeMs, message: body.edit.message };
    const edit = held.edit !== undefined && held.edit.row > sequence ? held.edit : incoming;
    const older = [...rows, sequence].sort((a, b) => a - b).slice(-1 - OLDER_EDITS_MAX, -1);
    return { ...held, edit, ...(older.length === 0 ? {} : { olderEdits: older }) };
  }
  if (body.reaction === undefined) return held;
  const { emoji, op } = body.reaction;
  const { reactions = [] } = held;
  const known = reactions.find(([each]) => each === emoji)?.[1] ?? 0;
  if (Math.abs(known) >= sequence) return held;
  const others = reactions.filter(([each]) => each !== emoji);
  if (isFull(others, emoji)) return held;
  return { ...held, reactions: [...others, [emoji, op === 'remove' ? 0 - sequence : sequence]] };
}

function isFull(reactions: ReactionRows, emoji: string): boolean {
  return parseVote(emoji) === 0 && reactions.length >= EMOJIS_MAX;
}

/**
 * Returns the reactions that a member has added, under the server's rules for polls. A vote counts once in any form,
 * and a single-choice poll counts the lowest option, as `tallyVotes` does in every version. Users still see their own
 * extra votes, so that they can withdraw them.
 */
function listAdded(reactions: ReactionRows, poll: Poll | undefined, isMine: boolean): ReactionRows {
  const added = reactions.filter(([, row]) => row > 0);
  if (poll === undefined) return added;
  const votes = added.filter(([emoji]) => findVotedOption(poll, emoji) >= 0);
  const counted = [...new Map(votes.map(([emoji, row]) => [parseVote(emoji) - 1, row]))]
    .sort(([a], [b]) => a - b)
    .slice(0, poll.multiple === true ? undefined : 1)
    .map(([index, row]) => [getVoteEmoji(index), row] as const);
  return [...added.filter(([emoji]) => parseVote(emoji) === 0), ...(isMine ? votes : counted)];
}

function withFirstReaction(held: MemberChanges, { sequence, body }: ChangeRow): MemberChanges {
  if (body.reaction === undefined) return held;
  const { emoji, op } = body.reaction;
  const { firstReactions = [] } = held;
  const known = firstReactions.find(([each]) => each === emoji)?.[1] ?? Infinity;
  const others = firstReactions.filter(([each]) => each !== emoji);
  if (Math.abs(known) <= sequence || isFull(others, emoji)) return held;
  return {
    ...held,
    firstReactions: [...others, [emoji, op === 'remove' ? 0 - sequence : sequence]],
  };
}

/**
 * Like `withChanges`, but for a plaintext message. The server has already applied the changes that were made before
 * encryption was turned on.
 */
export function withLaterChanges(
  message: HistoryMessage,
  changes: MessageChanges,
  me: UserId,
): HistoryMessage {
  if (changes.size === 0 || message.deleted === true) return message;
  const plaintextReactions = message.plaintextReactions ?? message.reactions ?? [];
  const changed = withChanges(message, changes, me);
  let reactions = plaintextReactions;
  let changeSequence = changed.changeSequence ?? 0;
  for (const [userId, { firstReactions = [] }] of changes)
    for (const [emoji, row] of firstReactions) {
      if (row > 0) continue;
      reactions = applyReaction(reactions, { emoji, isAdded: false, isMine: userId === me });
      changeSequence += 1;
    }
  for (const [userId, { reactions: latest = [] }] of changes)
    for (const [emoji] of listAdded(latest, message.content?.message?.poll, userId === me))
      reactions = applyReaction(reactions, { emoji, isAdded: true, isMine: userId === me });
  return { ...changed, reactions, plaintextReactions, changeSequence };
}

/**
 * Returns the message with these changes applied. Some of them may already have been applied. The resulting
 * `changeSequence` is local to this device and increases with every known change to the message, regardless of the
 * order in which the changes arrive.
 */
export function withChanges(message: Message, changes: MessageChanges, me: UserId): Message {
  if (message.deleted === true || message.content?.message === undefined) return message;
  const { reactions: _reactions, ...opened } = message;
  const { sequence, senderUserId = '' } = message;
  // Only the author may edit a message, and nobody may edit a poll.
  const { poll } = message.content.message;
  const edit = poll === undefined ? changes.get(senderUserId)?.edit : undefined;
  const edited = edit === undefined ? opened : withEdit({ ...opened, changeSequence: 0 }, edit, me);
  let known = sequence + 1 + (edit?.row ?? 0);
  const added: { readonly emoji: string; readonly row: number; readonly isMine: boolean }[] = [];
  for (const [userId, { reactions = [] }] of changes) {
    const isMine = userId === me;
    for (const [, row] of reactions) known += Math.abs(row);
    for (const [emoji, row] of listAdded(reactions, poll, isMine))
      added.push({ emoji, row, isMine });
  }
  added.sort((a, b) => a.row - b.row);
  const reactions = added.reduce<readonly ReactionCount[]>(
    (all, { emoji, isMine }) => applyReaction(all, { emoji, isAdded: true, isMine }),
    [],
  );
  const shown = reactions.length === 0 ? {} : { reactions };
  return { ...edited, ...shown, changeSequence: known };
}

function withEdit(
  message: Message,
  { row, timeMs, message: text }: NonNullable<MemberChanges['edit']>,
  me: UserId,
): Message {
  const { editCount: _editCount, ...unedited } = message;
  const body = { edit: { target: { sequence: message.sequence }, message: text } };
  return applyControl(unedited, { sequence: row, timeMs, body }, me);
}

export interface Reactor {
  readonly userId: UserId;
  readonly emojis: readonly string[];
}

/** Merges the server's list of users who reacted to a plaintext message with the encrypted changes that were made later. */
export function withLaterReactors(
  listed: readonly Reactor[],
  changes: MessageChanges,
  emoji: string,
): readonly Reactor[] {
  const merged = new Map(changes);
  for (const { userId, emojis } of listed) {
    const { reactions = [] } = merged.get(userId) ?? {};
    const unchanged = emojis.filter((each) => reactions.every(([later]) => later !== each));
    merged.set(userId, {
      reactions: [...unchanged.map((each) => [each, 1] as const), ...reactions],
    });
  }
  return listReactors(merged, emoji);
}

/** Returns the users who reacted and their reactions, optionally filtered by emoji. */
export function listReactors(changes: MessageChanges, emoji: string): readonly Reactor[] {
  return [...changes].flatMap(([userId, { reactions = [] }]) => {
    const emojis = reactions.filter(([, row]) => row > 0).map(([each]) => each);
    const isMeant = emojis.some(
      (each) => emoji === '' || canonicalEmoji(each) === canonicalEmoji(emoji),
    );
    return isMeant ? [{ userId, emojis }] : [];
  });
}
