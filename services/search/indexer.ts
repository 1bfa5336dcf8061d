/**
 * Indexes messages as a journal consumer (services/consumers). It reads the current state of each conversation's
 * changed rows and adds their tokens. A block with an edited or deleted message is reread in full, so no trace of the
 * removed text remains.
 */
import { sameBytes } from '../../core/bytes.ts';
import type { Clock } from '../../core/clock.ts';
import { toParleyError } from '../../core/errors.ts';
import { encodeUuid } from '../../core/ids.ts';
import { NotHeld, type Consumer, type ShardChanges } from '../consumers/contract.ts';
import {
  BLOCK_ROWS,
  type IndexedBlock,
  type IndexedPart,
  type IndexedThrough,
} from './contract.ts';
import { blockOf, type PartBuilder, type Standing } from './part-builder.ts';
import type { SearchTables } from './search-tables.ts';
import type { BrokerJournal } from '../consumers/broker-queries.ts';

interface IndexerParts {
  readonly tables: Pick<SearchTables, 'through' | 'cut' | 'put'>;
  readonly journal: Pick<BrokerJournal, 'standing'>;
  readonly builder: PartBuilder;
  /** Runs after each round. Resolves to true if there is more work to do immediately. */
  readonly upgrade: () => Promise<boolean>;
  /** Discards the shard's position, so that indexing starts over. */
  readonly forget: (shard: number) => Promise<void>;
  /** Called after each step with its duration. Resolves when the chat load is low enough to run the next step. NotHeld aborts all work. */
  readonly rest: (workedMs: number) => Promise<void>;
  /** True if all changes are consumed and nothing has happened since, so rounds skip polling. */
  readonly isCalm: () => boolean;
  readonly clock: Clock;
}

/** A conversation with rows left to index. */
interface Due {
  readonly conversation: Uint8Array;
  /** The conversation's newest row at the first read, or undefined before that read. */
  readonly head?: number;
}

interface Told extends Required<Due> {
  /** The previous indexing progress, or undefined if the conversation was not indexed. */
  readonly before: IndexedThrough | undefined;
  readonly answer: Standing;
}

const NOTHING = { through: 0, changesThrough: 0 };

/** The poll interval for idle journals. A new message becomes searchable within a second. */
const LOOK_MS = 500;
/** The number of conversations read concurrently. Each may use half a megabyte. */
const CONVERSATIONS_AT_ONCE = 32;
/**
 * Messages that arrive one at a time are each stored in their own part. At this number of parts, the block is rebuilt
 * into a few large parts.
 */
const FRAGMENTS_MAX = 5;
/** A full block has a lower rebuild threshold, because it will not be written again. */
const FULL_BLOCK_FRAGMENTS_MAX = 3;

export class SearchIndexer implements Consumer {
  readonly begins = 'all';
  readonly #parts: IndexerParts;
  /** Everything committed before this time is searchable. Until the first round ends, this is that round's start time. */
  #completeTimeMs: number | undefined;

  constructor(parts: IndexerParts) {
    this.#parts = parts;
  }

  /** The index lag, or undefined if indexing has not started. */
  get lagMs(): number | undefined {
    const sinceMs = this.#completeTimeMs;
    return sinceMs === undefined ? undefined : this.#parts.clock.nowMs() - sinceMs;
  }

  async take(changes: readonly ShardChanges[]): Promise<ReadonlySet<number>> {
    this.#completeTimeMs ??= this.#parts.clock.nowMs();
    const failed = new Set<number>();
    for (const { shard, epoch, conversations } of changes)
      try {
        for (let at = 0; at < conversations.length; at += CONVERSATIONS_AT_ONCE)
          await this.#index(epoch, conversations.slice(at, at + CONVERSATIONS_AT_ONCE));
      } catch (thrown) {
        if (thrown instanceof NotHeld || isOfDatabase(thrown)) throw thrown;
        failed.add(shard);
      }
    return failed;
  }

  async rested(isComplete: boolean, beganMs: number): Promise<number> {
    if (isComplete || this.#parts.isCalm()) this.#completeTimeMs = beganMs;
    return (await this.#parts.upgrade()) ? 0 : LOOK_MS;
  }

  /** After a backup is restored, sequence numbers refer to different messages, so the whole shard is reindexed. */
  isVoid(shard: number): Promise<void> {
    return this.#parts.forget(shard);
  }

  async #index(epoch: number, conversations: readonly Uint8Array[]): Promise<void> {
    const { clock, rest } = this.#parts;
    let left: readonly Due[] = conversations.map((conversation) => ({ conversation }));
    while (left.length > 0) {
      const beganMs = clock.monotonicMs();
      const found = await this.#read(epoch, left);
      if (await this.#put(epoch, found)) left = found.filter(isUnfinished);
      await rest(clock.monotonicMs() - beganMs);
    }
  }

  /** Reads the next page of each conversation. */
  async #read(epoch: number, due: readonly Due[]): Promise<readonly Told[]> {
    const { tables, journal } = this.#parts;
    const known = await tables.through(due.map(({ conversation }) => conversation));
    const told = await Promise.all(
      due.map(async ({ conversation, head }): Promise<readonly Told[]> => {
        const stored = known.get(encodeUuid(conversation));
        const before = stored?.epoch === epoch ? stored : undefined;
        const answer = await journal.standing(conversation, before ?? NOTHING);
        if (answer === undefined) return [];
        return [{ conversation, head: head ?? answer.conversation?.head ?? 0, before, answer }];
      }),
    );
    return told.flat();
  }

  /** Returns false if the index was cleared after these pages were read. */
  async #put(epoch: number, found: readonly Told[]): Promise<boolean> {
    const { tables } = this.#parts;
    const trimmed = found
      .filter(({ answer }) => answer.first > 1)
      .map(({ conversation, answer }) => ({ conversation, first: answer.first }));
    const cut = trimmed.length === 0 ? [] : await tables.cut(trimmed);
    const steps = await Promise.all(found.map((told) => this.#stepOf(epoch, told, cut)));
    const stale = steps.flatMap((step) => step.stale);
    // The journal also lists a conversation when a read or delivery marker moves, but that does not require a write.
    if (stale.length === 0 && !found.some(hasMoved)) return true;
    const parts = steps.flatMap((step) => step.parts);
    const through = steps.map((step) => step.through);
    const continued = found.flatMap(({ before }) => before?.conversation ?? []);
    return tables.put({ parts, through, stale, continued });
  }

  /** Appends a conversation's new messages, and rebuilds its blocks that were edited, trimmed or fragmented. */
  async #stepOf(
    epoch: number,
    { conversation, before, answer }: Told,
    cut: readonly IndexedBlock[],
  ): Promise<{ parts: IndexedPart[]; stale: IndexedBlock[]; through: IndexedThrough }> {
    const { builder } = this.#parts;
    const { messages, through, changesThrough } = answer;
    const known = before?.through ?? 0;
    const added = messages.filter(({ sequence }) => sequence > known);
    const blocks = new Set([
      ...cut.filter((one) => sameBytes(one.conversation, conversation)).map(({ block }) => block),
      ...messages
        .filter(
          ({ sequence, deleted, editTimeMs }) => sequence <= known && (deleted || editTimeMs > 0),
        )
        .map(({ sequence }) => blockOf(sequence)),
    ]);
    const open = blockOf(known + 1);
    const isFull = blockOf(through + 1) > open;
    const fragments = (before?.fragments ?? 0) + Math.min(1, added.length);
    if (fragments >= (isFull ? FULL_BLOCK_FRAGMENTS_MAX : FRAGMENTS_MAX)) blocks.add(open);
    const appended = added.filter(({ sequence }) => !blocks.has(blockOf(sequence)));
    const parts = [...builder.build(conversation, appended)];
    const stale = [...blocks].map((block) => ({ conversation, block }));
    for (const one of stale) {
      const last = Math.min((one.block + 1) * BLOCK_ROWS - 1, through);
      parts.push(...(await builder.rebuild(one, last)).parts);
    }
    const left = isFull || blocks.has(open) ? 1 : fragments;
    return {
      parts,
      stale,
      through: { conversation, epoch, through, changesThrough, fragments: left },
    };
  }
}

/** Changes made since the first read appear in the journal again, so a constantly busy conversation cannot starve the others. */
function isUnfinished({ head, answer }: Told): boolean {
  return answer.hasMore && Math.min(answer.through, answer.changesThrough) < head;
}

function hasMoved({ before, answer }: Told): boolean {
  return answer.through !== before?.through || answer.changesThrough !== before.changesThrough;
}

function isOfDatabase(thrown: unknown): boolean {
  return ['BACKEND_UNAVAILABLE', 'INVARIANT'].includes(toParleyError(thrown).reason);
}
