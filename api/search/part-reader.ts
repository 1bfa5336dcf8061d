/** Reads the current messages of candidate parts with the caller's permissions. */
import { compareBytes } from '../../core/bytes.ts';
import { splitIntoChunks } from '../../core/collections/chunks.ts';
import { ParleyError } from '../../core/errors.ts';
import { getSlot, SEQUENCE_MAX } from '../../core/ids.ts';
import { KIB, MIB } from '../../core/units.ts';
import type { Plain } from '../../proto/codec.ts';
import type { ScanAnswer, ScanQuery } from '../../proto/gen/parley/broker/v1/search_link_pb.ts';
import type { Caller } from '../methods/caller.ts';
import { queryAll, type Routine } from '../routines/routine.ts';
import type { SearchPosition } from '../routines/search-parts.ts';

/** The rows from `first` through `sequence`. None of their messages is newer than the part's position. */
export interface UnreadPart extends SearchPosition {
  readonly first: number;
  readonly isTail: boolean;
  /** True if the request has already read the part's later rows. */
  readonly isRest: boolean;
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

interface PartContents {
  readonly part: UnreadPart;
  readonly isDenied: boolean;
  readonly messages: readonly Candidate[];
  /** The rows that were too old or did not fit. */
  readonly rest: UnreadPart | undefined;
}

interface PartReaderOptions {
  readonly caller: Caller;
  readonly mayPreview: boolean;
  /** Only groups the parts, so an outdated count is harmless. */
  readonly shardCount: number;
}

interface TimeWindow {
  /** Later messages may be omitted. */
  readonly before: SearchPosition;
  /** Earlier messages may be left in the rest. */
  readonly afterTimeMs: number;
}

/** Any message fits, so reading the first part always makes progress. */
const FIRST_PART_BYTES_MAX = 512 * KIB;
const PART_BYTES_MAX = 32 * KIB;
/** After this much content, only the first part of a read returns messages. The others return their exact positions. */
const READ_AHEAD_BYTES_MAX = 4 * MIB;
/** The stores read at most 64 rows of each part, so this limits how long a search holds their threads. */
const PARTS_PER_TURN_MAX = 128;

/** Serves one request. */
export class PartReader {
  readonly #options: PartReaderOptions;
  #bytesRead = 0;

  constructor(options: PartReaderOptions) {
    this.#options = options;
  }

  /** Returns the contents in any order. */
  *read(parts: readonly UnreadPart[], window: TimeWindow): Routine<readonly PartContents[]> {
    const contents: PartContents[] = [];
    for (const turn of splitIntoChunks(this.#groupByShard(parts).flat(), PARTS_PER_TURN_MAX)) {
      const groups = this.#groupByShard(turn);
      const otherBytesMax = this.#bytesRead > READ_AHEAD_BYTES_MAX ? 0 : PART_BYTES_MAX;
      const toScan = (part: UnreadPart): Plain<ScanQuery> =>
        this.#toScan(part, window.before, part === parts[0] ? FIRST_PART_BYTES_MAX : otherBytesMax);
      const scans = groups.map((group) => group.map(toScan));
      const answers = yield* this.#scan(scans, window.afterTimeMs);
      yield [{ ask: 'search-turn', userId: this.#options.caller.userId, entitiesRead: 0 }];
      for (const [i, part] of groups.flat().entries()) {
        const answer = answers[i] as Plain<ScanAnswer>;
        for (const { content } of answer.messages) this.#bytesRead += content.length;
        contents.push(toContents(part, answer));
      }
    }
    return contents;
  }

  /** The first part stays first. */
  #groupByShard(parts: readonly UnreadPart[]): readonly (readonly UnreadPart[])[] {
    const { shardCount } = this.#options;
    const groups = Map.groupBy(parts, ({ conversation }) => getSlot(conversation) % shardCount);
    return [...groups.values()];
  }

  #toScan(
    { conversation, first, sequence: last }: UnreadPart,
    before: SearchPosition,
    bytesMax: number,
  ): Plain<ScanQuery> {
    const order = compareBytes(conversation, before.conversation);
    const tieSequence = order < 0 ? SEQUENCE_MAX : 0;
    return {
      conversation,
      first,
      last,
      mayPreview: this.#options.mayPreview,
      beforeTimeMs: before.timeMs,
      beforeSequence: order === 0 ? before.sequence : tieSequence,
      bytesMax,
    };
  }

  *#scan(
    groups: readonly (readonly Plain<ScanQuery>[])[],
    afterTimeMs: number,
  ): Routine<readonly Plain<ScanAnswer>[]> {
    const { caller } = this.#options;
    try {
      const results = yield* queryAll(
        groups.map((scans) => {
          const { conversation: key } = scans[0] as Plain<ScanQuery>;
          return { method: 'Link.Scans', key, caller, request: { scans, afterTimeMs } };
        }),
      );
      return results.flatMap(({ answers }) => answers);
    } catch (error) {
      // During a rolling upgrade, a shard's leader may run 0.7.0.
      if (!(error instanceof ParleyError) || error.reason !== 'PROTOCOL_UNSUPPORTED') throw error;
      return yield* queryAll(
        groups
          .flat()
          .map((request) => ({ method: 'Link.Scan', key: request.conversation, caller, request })),
      );
    }
  }
}

function toContents(part: UnreadPart, answer: Plain<ScanAnswer>): PartContents {
  const { conversation, first, isTail } = part;
  const { denied, channelName, restLast, restTimeMs } = answer;
  const restMs = Math.min(restTimeMs, part.timeMs);
  return {
    part,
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
    rest:
      restLast === 0
        ? undefined
        : { timeMs: restMs, conversation, sequence: restLast, first, isTail, isRest: true },
  };
}
