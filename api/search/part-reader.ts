/** Reads the current messages of candidate parts with the caller's permissions. */
import { compareBytes } from '../../core/bytes.ts';
import { SEQUENCE_MAX } from '../../core/ids.ts';
import { KIB } from '../../core/units.ts';
import type { Plain } from '../../proto/codec.ts';
import type { ScanAnswer } from '../../proto/gen/parley/broker/v1/search_link_pb.ts';
import type { Caller } from '../methods/caller.ts';
import { queryAll, type Routine } from '../routines/routine.ts';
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
  /** Encoded. */
  readonly content: Uint8Array;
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
      content,
    })),
    rest: restLast === 0 ? undefined : { ...part, sequence: restLast, timeMs: restTimeMs },
  };
}
