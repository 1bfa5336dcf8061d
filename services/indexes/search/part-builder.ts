/** Builds index parts from messages. */
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { buildFilter } from './bloom-filter.ts';
import { BLOCK_ROWS, type IndexedBlock, type IndexedPart } from './contract.ts';
import { HashSet } from './hash-set.ts';
import type { TokenHashes } from './token-hashes.ts';
import type { BrokerJournal } from '../../../platform/broker-client/broker-queries.ts';

export type ConversationState = NonNullable<Awaited<ReturnType<BrokerJournal['readState']>>>;
export type IndexableMessage = Pick<
  ConversationState['messages'][number],
  'sequence' | 'timeMs' | 'senderUserId' | 'content' | 'deleted' | 'editTimeMs'
>;

/**
 * The maximum number of distinct tokens per part, which corresponds to about 3 kB of text. Larger parts store fewer
 * duplicate tokens, but each hit takes more reading, and a part is more likely to contain all of a word's tokens
 * without containing the word itself.
 */
const PART_TOKENS = 1_200;
/** A part with this many tokens holds the thread for milliseconds, so waiting calls get time to finish after it. */
const HEAVY_PART_TOKENS = 6_000;
const HEAVY_PAUSE_MS = 25;
/** Passed as `changesThrough` so that the response does not include any row changes. */
const ALL_CHANGES = 2 ** 40;

export class PartBuilder {
  readonly #journal: Pick<BrokerJournal, 'readState'>;
  readonly #hashes: TokenHashes;
  readonly #encode: typeof buildFilter;
  readonly #partHashes = new HashSet();

  constructor(
    journal: Pick<BrokerJournal, 'readState'>,
    hashes: TokenHashes,
    encode: typeof buildFilter = buildFilter,
  ) {
    this.#encode = encode;
    this.#journal = journal;
    this.#hashes = hashes;
  }

  /** `messages` must be sorted by sequence number. */
  build(conversation: Uint8Array, messages: readonly IndexableMessage[]): readonly IndexedPart[] {
    return [...this.#generateParts(conversation, messages)];
  }

  /** Like `build`, but lets other work run after each part. A page of long messages has up to 64 parts. */
  async buildInSlices(
    conversation: Uint8Array,
    messages: readonly IndexableMessage[],
  ): Promise<readonly IndexedPart[]> {
    const parts: IndexedPart[] = [];
    for (const part of this.#generateParts(conversation, messages)) {
      parts.push(part);
      if (part.last === messages.at(-1)?.sequence) continue;
      await (this.#partHashes.size > HEAVY_PART_TOKENS ? sleep(HEAVY_PAUSE_MS) : setImmediate());
    }
    return parts;
  }

  /** Several generators can be in progress, because none of them needs `#partHashes` between two parts. */
  *#generateParts(
    conversation: Uint8Array,
    messages: readonly IndexableMessage[],
  ): Generator<IndexedPart> {
    const live = messages.filter(
      ({ deleted, content }) => !deleted && content?.message !== undefined,
    );
    const hashes = this.#partHashes;
    let [textBytes, start] = [0, 0];
    for (const [i, message] of live.entries()) {
      if (i === start) hashes.clear();
      textBytes += this.#hashes.addMessage(message, hashes);
      const block = getBlockNumber(message.sequence);
      if (hashes.size < PART_TOKENS && getBlockNumber(live[i + 1]?.sequence ?? -1) === block)
        continue;
      const times = live.slice(start, i + 1).map(({ timeMs }) => timeMs);
      yield {
        conversation,
        block,
        first: live[start]?.sequence ?? 0,
        last: message.sequence,
        firstTimeMs: Math.min(...times),
        lastTimeMs: Math.max(...times),
        filter: this.#encode(hashes.values, textBytes),
      };
      [textBytes, start] = [0, i + 1];
    }
  }

  /**
   * Reads the current rows from the start of a block up to `last`. `firstKept` is the conversation's oldest row, or
   * undefined if the conversation no longer exists.
   */
  async rebuild(
    { conversation, block }: IndexedBlock,
    last: number,
  ): Promise<{ readonly parts: readonly IndexedPart[]; readonly firstKept: number | undefined }> {
    const messages: IndexableMessage[] = [];
    let through = Math.max(1, block * BLOCK_ROWS) - 1;
    let answer: ConversationState | undefined;
    do {
      answer = await this.#journal.readState(conversation, {
        through,
        changesThrough: ALL_CHANGES,
      });
      messages.push(...(answer?.messages.filter(({ sequence }) => sequence <= last) ?? []));
      through = answer?.through ?? last;
    } while (answer?.hasMore === true && through < last);
    return { parts: await this.buildInSlices(conversation, messages), firstKept: answer?.first };
  }
}

export function getBlockNumber(sequence: number): number {
  return Math.floor(sequence / BLOCK_ROWS);
}
