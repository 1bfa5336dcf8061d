/** Converts one message into log rows. The message's parts come first, followed by any edits, pins and reactions. */
import { hex } from '../../../core/bytes.ts';
import { NO_ID } from '../../../core/commands/command.ts';
import { encodeId } from '../../../core/ids.ts';
import { messageIdRaw } from '../../../core/portable/id-format.ts';
import { EMOJI_CODE_POINTS_MAX as EMOJI_MAX } from '../../../api/validation/limits.ts';
import type { Fields } from '../../../proto/codec.ts';
import type * as admin from '../../../proto/gen/parley/admin/v1/admin_pb.ts';
import type { TextMessage } from '../../../proto/gen/parley/v1/content_pb.ts';
import { buildContents, type ContentContext } from './message-content.ts';
import { buildRowName, deriveUnorderedName, TIME_US_MAX, type RowPosition } from '../row-names.ts';
import { truncateLine } from '../../../core/truncate-line.ts';
import type { PlacedMessage } from './spool.ts';

export interface Row {
  readonly shape: Fields<admin.ImportedRow>;
  /** The approximate size of the row. */
  readonly chars: number;
  readonly what: 'messages' | 'edits' | 'pins' | 'reactions';
  /** True for a reaction that does not fit in the call that carries its message. */
  readonly isOverflow?: boolean;
  /** True if the row removes a reaction, a pin or a part. */
  readonly isRemoval?: boolean;
}

/** Identifies a message on the server. `sequence` is 0 until the message is stored. */
export interface MessageTarget {
  readonly place: RowPosition;
  sequence: number;
}

/** The rows of one message, which are sent in one call. */
export interface PendingMessage {
  readonly rows: readonly Row[];
  /** The number of uploaded files. */
  readonly files: number;
  /** The number of files that an update detaches, because they were deleted in the source. */
  readonly removedFiles?: number;
  readonly where: string;
  readonly target?: MessageTarget;
  /** Set if the rows change the content of a stored message. */
  readonly update?: true;
  /** Set if the rows delete a stored message. The value is the report's entry for it. */
  readonly deletion?: string;
  /** The warnings that apply if the content is stored. */
  readonly notes?: readonly string[] | undefined;
}

export interface Reaction {
  readonly emoji: string;
  readonly userId: string;
}

export interface MessageContext extends ContentContext {
  readonly tag: Uint8Array;
  readonly inThread?: boolean;
  /** Set for a thread reply whose root is not in the export. */
  readonly placeholder?: Fields<admin.ImportedMessage> | undefined;
  /** The sequence of the message that this one replies to, if it is known. */
  readonly parentSequence?: number | undefined;
  readonly sender: string;
  readonly erasedUserIds: ReadonlySet<string>;
}

/** Later reactions go in calls of their own. */
export const NUMBERED_ROWS_MAX = 400;
const ROW_CHARS = 200;
export const ERASED_REACTIONS = 'reactions of erased accounts';
export const ERASED_LOSS = { kind: 'reactions', isExpected: true, isListed: true } as const;
const WARNING = { isExpected: true };
/** Message IDs are not translated, so a forwarded message refers to an original that does not exist. */
const UNKNOWN_ORIGINAL = encodeId('msg', messageIdRaw(1, 0, NO_ID));

export function buildRows(message: PlacedMessage, about: MessageContext): readonly Row[] {
  const { place, timeUs, editTimeMs, isPinned } = message;
  const { tag, inThread = false, sender: senderUserId } = about;
  const timeMs = Math.floor(timeUs / 1000);
  const rows: Row[] = [];
  const add = (
    row: Omit<Fields<admin.ImportedRow>, 'clientMessageId'>,
    what: Row['what'],
    content: Fields<TextMessage> = {},
  ): void => {
    const shape = { clientMessageId: buildRowName(tag, place, rows.length), ...row };
    rows.push({ shape, chars: measureRow(content), what });
  };
  if (message.isDeleted === true) {
    add({ senderUserId, timeMs, deleted: true }, 'messages');
    return rows;
  }
  const contents = buildContents(message, about);
  const parent = findParent(message, about);
  for (const [i, part] of contents.entries()) {
    const body = { message: toSentMessage(part, message, about) };
    add(
      { senderUserId, timeMs, body, inThread, ...((i === 0 || inThread) && parent) },
      'messages',
      part,
    );
  }
  const target = { target: buildRowName(tag, place), targetTimeMs: timeMs };
  const [first] = contents;
  if (editTimeMs > 0 && first !== undefined && isEditable(message)) {
    const { expireAfterMs: _, ...edited } = first;
    const body = { edit: { message: edited } };
    // The actual edit time is not used, because it would prevent later messages from keeping their own timestamps.
    add({ senderUserId, timeMs, body, ...target }, 'edits', edited);
  }
  if (isPinned) add({ senderUserId, timeMs, body: { pin: { op: 'add' } }, ...target }, 'pins');
  for (const { emoji, userId } of listReactions(message, about)) {
    if (about.erasedUserIds.has(userId)) {
      about.reportSkipped(ERASED_REACTIONS, ERASED_LOSS);
      continue;
    }
    const row = {
      senderUserId: userId,
      timeMs,
      body: { reaction: { emoji, op: 'add' } },
      ...target,
    };
    if (rows.length < NUMBERED_ROWS_MAX) add(row, 'reactions');
    else {
      const clientMessageId = deriveUnorderedName(tag, `${hex(target.target)} ${emoji} ${userId}`);
      const shape = { ...row, clientMessageId };
      rows.push({ shape, chars: ROW_CHARS, what: 'reactions', isOverflow: true });
    }
  }
  return rows;
}

/** Adds the fields that only a message has, and an edit does not. */
export function toSentMessage(
  part: Fields<TextMessage>,
  { timeUs, senderName, thread, forwardedFrom }: PlacedMessage,
  { inThread, users }: Pick<MessageContext, 'inThread' | 'users'>,
): Fields<TextMessage> {
  const sender = truncateLine(senderName.toWellFormed(), 100);
  const forward = forwardedFrom !== undefined && {
    forwardOf: UNKNOWN_ORIGINAL,
    forwardUserId: users.get(forwardedFrom) ?? '',
  };
  const origin = { timeMs: Math.floor(timeUs / 1000), sender };
  return {
    origin,
    threadBroadcast: inThread === true && thread === 'broadcast',
    ...part,
    ...forward,
  };
}

/** An edit would remove a poll, or the author of a forward's original. */
export function isEditable({ poll, forwardedFrom }: PlacedMessage): boolean {
  return poll === undefined && !forwardedFrom;
}

/** Returns the approximate size of a row. */
export function measureRow(content: Fields<TextMessage> = {}): number {
  return ROW_CHARS + computeSize(content);
}

/** Returns the fields that name the message that this one replies to. */
function findParent(
  { answers, replyTo, thread, rootTimeUs = 0 }: PlacedMessage,
  { tag, inThread, placeholder, parentSequence = 0, reportSkipped }: MessageContext,
): Fields<admin.ImportedRow> {
  const toTarget = (place: RowPosition): Fields<admin.ImportedRow> => ({
    target: buildRowName(tag, place),
    targetTimeMs: Math.floor(place.timeUs / 1000),
    targetSequence: parentSequence,
  });
  if (placeholder !== undefined) {
    reportSkipped(
      'replies to a missing first message (their thread starts with a deleted message)',
      WARNING,
    );
    const isTimeKnown = rootTimeUs > 0 && rootTimeUs <= TIME_US_MAX;
    return { placeholder, ...(isTimeKnown && toTarget({ timeUs: rootTimeUs, order: 0 })) };
  }
  if (replyTo !== '' && answers === undefined)
    reportSkipped('replies to missing messages (imported as ordinary messages)', WARNING);
  if (answers === undefined) return {};
  if (inThread !== true && thread !== undefined)
    reportSkipped('replies in nested or very long threads (imported as quoted replies)', WARNING);
  return toTarget(answers);
}

export function* listReactions(
  { reactions }: PlacedMessage,
  { users, reportSkipped }: Pick<MessageContext, 'users' | 'reportSkipped'>,
): Generator<Reaction> {
  const loss = { kind: 'reactions' } as const;
  for (const { emoji, people } of reactions) {
    const isShort = Array.from(emoji).length <= EMOJI_MAX && emoji !== '' && !/\s/.test(emoji);
    for (const userId of people.map((user) => users.get(user)))
      if (userId === undefined) reportSkipped('reactions without a user', loss);
      else if (isShort) yield { emoji, userId };
      else
        reportSkipped(`reactions that are not 1 to ${EMOJI_MAX} characters without spaces`, loss);
  }
}

/** Counts the characters of all strings and the bytes of all binary fields. */
function computeSize(value: unknown): number {
  if (typeof value === 'string' || value instanceof Uint8Array) return value.length;
  if (typeof value !== 'object' || value === null) return 1;
  return Object.values(value).reduce((sum: number, each) => sum + computeSize(each), 1);
}
