/** Reads the current messages of candidate parts with the caller's permissions. */
import { compareBytes } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { decodeId, encodeId, ID_BYTES, SEQUENCE_MAX } from '../../core/ids.ts';
import { isQuarantinedError } from '../../core/quarantine-error.ts';
import { KIB } from '../../core/units.ts';
import type { Plain } from '../../proto/codec.ts';
import type { ScanAnswer } from '../../proto/gen/parley/broker/v1/search_link_pb.ts';
import type { Caller } from '../methods/caller.ts';
import type { Content } from '../methods/contract.ts';
import { query, queryAll, type Routine } from '../routines/routine.ts';
import type { SearchPosition } from '../routines/search-parts.ts';

/** The rows from `first` through `sequence`. None of their messages is newer than the part's position. */
export interface UnreadPart extends SearchPosition {
  readonly first: number;
  readonly isTail: boolean;
}

/** A message that may match. */
export interface Candidate extends SearchPosition {
  readonly sender: Uint8Array;
  /** Empty if the caller is a member. */
  readonly channelName: string;
  readonly isTail: boolean;
  /** The size of the encoded content. */
  readonly bytes: number;
  /** The encoded content, or the decoded content if the leader is an older version. */
  readonly content: Uint8Array | Content;
}

export interface PartContents {
  readonly isDenied: boolean;
  readonly messages: readonly Candidate[];
  /** The rows that did not fit. */
  readonly rest: UnreadPart | undefined;
}

export interface ReadOptions {
  readonly caller: Caller;
  readonly mayPreview: boolean;
  /** Later messages may be omitted. */
  readonly before: SearchPosition;
  /** If true, only the first part returns messages, and the others return their exact positions. */
  readonly isMemoryLow: boolean;
}

/** Any message fits, so reading the first part always makes progress. */
const FIRST_PART_BYTES_MAX = 512 * KIB;
const PART_BYTES_MAX = 32 * KIB;
const UNREADABLE: ReadonlySet<string> = new Set(['NOT_A_MEMBER', 'CONVERSATION_UNKNOWN']);

export function* readParts(
  parts: readonly UnreadPart[],
  { caller, mayPreview, before, isMemoryLow }: ReadOptions,
): Routine<readonly PartContents[]> {
  const answers = yield* queryAll(
    parts.map(({ conversation, first, sequence: last }, i) => {
      const order = compareBytes(conversation, before.conversation);
      const tieSequence = order < 0 ? SEQUENCE_MAX : 0;
      const otherBytesMax = isMemoryLow ? 0 : PART_BYTES_MAX;
      const request = {
        conversation,
        first,
        last,
        mayPreview,
        beforeTimeMs: before.timeMs,
        beforeSequence: order === 0 ? before.sequence : tieSequence,
        bytesMax: i === 0 ? FIRST_PART_BYTES_MAX : otherBytesMax,
      };
      return { method: 'Link.Scan', key: conversation, caller, request };
    }),
  );
  return parts.map((part, i) => toContents(part, answers[i] as Plain<ScanAnswer>));
}

function toContents(part: UnreadPart, answer: Plain<ScanAnswer>): PartContents {
  const { conversation, isTail } = part;
  const { denied, channelName, restLast, restTimeMs } = answer;
  return {
    isDenied: denied,
    messages: answer.messages.map(({ sequence, timeMs, sender, content }) => ({
      timeMs,
      conversation,
      sequence,
      sender,
      channelName,
      isTail,
      bytes: content.length,
      content,
    })),
    rest: restLast === 0 ? undefined : { ...part, sequence: restLast, timeMs: restTimeMs },
  };
}

/** Reads a part from a leader that runs a version without Link.Scan. The caller must be a member. */
export function* listPart(part: UnreadPart, caller: Caller): Routine<PartContents> {
  const { conversation, first, sequence: last, isTail } = part;
  const conversationId = encodeId('cnv', conversation);
  const request = { conversationId, before: last + 1, limit: last - first + 1 };
  try {
    const page = yield* query({ method: 'Messages.List', key: conversation, caller, request });
    const messages = page.messages.flatMap(({ sequence, timeMs, senderUserId, content }) => {
      if (sequence < first || content?.message === undefined) return [];
      const sender = decodeId('usr', senderUserId) ?? new Uint8Array(ID_BYTES);
      const bytes = content.message.text?.body.length ?? 0;
      const position = { timeMs, conversation, sequence };
      return { ...position, sender, channelName: '', isTail, bytes, content };
    });
    const oldest = page.messages[0];
    const isCut = page.cut && oldest !== undefined && oldest.sequence > first;
    const rest = isCut ? { ...part, sequence: oldest.sequence - 1 } : undefined;
    return { isDenied: false, messages, rest };
  } catch (error) {
    if (isQuarantinedError(error) || (error instanceof ParleyError && UNREADABLE.has(error.reason)))
      return { isDenied: true, messages: [], rest: undefined };
    throw error;
  }
}
