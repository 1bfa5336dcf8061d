/**
 * Puts messages into the index, as a consumer of the journals (services/consumers): what changed in a conversation is
 * read as it stands, and its stems are added. Of a block in which a message was edited or deleted all is read again, so
 * that nothing stays of what is gone.
 */
import type { Clock } from '../../core/clock.ts';
import { toParleyError } from '../../core/errors.ts';
import { encodeUuid } from '../../core/ids.ts';
import { addStems } from '../../core/message-words.ts';
import { NotHeld, type Consumer, type ShardChanges } from '../consumers/contract.ts';
import type { BrokerJournal } from '../projections/contract.ts';
import {
  BLOCK_ROWS,
  type IndexedBlock,
  type IndexedPart,
  type IndexedThrough,
} from './contract.ts';
import type { SearchTables } from './search-tables.ts';
import type { StemHashes } from './stem-hashes.ts';

interface IndexerParts {
  readonly tables: Pick<SearchTables, 'through' | 'cut' | 'put'>;
  readonly journal: Pick<BrokerJournal, 'standing'>;
  readonly hashes: StemHashes;
  /** The shard begins anew: its position is forgotten. */
  readonly forget: (shard: number) => Promise<void>;
  /** Behind each step, with the time that it took: resolves when chat leaves time for the next one. NotHeld ends all. */
  readonly rest: (workedMs: number) => Promise<void>;
  /** All is taken and nothing has happened since, so that rounds do not look. */
  readonly isCalm: () => boolean;
  readonly clock: Clock;
}

type Standing = NonNullable<Awaited<ReturnType<BrokerJournal['standing']>>>;

/** A conversation of which something is left to be read. */
interface Due {
  readonly conversation: Uint8Array;
  /** Its newest row when it was first read; undefined = it is not read yet. */
  readonly head?: number;
}

interface Told extends Required<Due> {
  /** How far it was in the index before; undefined = not at all. */
  readonly before: IndexedThrough | undefined;
  readonly answer: Standing;
}

/** Changes of rows are not asked for. */
const ALL_CHANGES = 2 ** 40;
const NOTHING = { through: 0, changesThrough: 0 };

/** Between two looks at journals that had nothing new: what was said is found within a second. */
const LOOK_MS = 500;
/** Read at once: each may take half a megabyte. */
const CONVERSATIONS_AT_ONCE = 32;

export class SearchIndexer implements Consumer {
  readonly begins = 'all';
  readonly #parts: IndexerParts;
  /** All that was committed before can be found. Until the first round is over: when that began. */
  #completeTimeMs: number | undefined;

  constructor(parts: IndexerParts) {
    this.#parts = parts;
  }

  /** How far behind the index is; undefined = it has not begun. */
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
    return LOOK_MS;
  }

  /** After a restored backup sequences name other messages: all of the shard is read again. */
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

  /** The next page of each conversation. */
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

  /** False = the index was emptied since these were read. */
  async #put(epoch: number, found: readonly Told[]): Promise<boolean> {
    const parts = found.flatMap(({ conversation, answer }) =>
      this.#partsOf(conversation, answer.messages),
    );
    const stale = await this.#stale(found);
    for (const block of stale) parts.push(...(await this.#readAgain(block)));
    // The journal names a conversation for each mark as well, which is not worth a write.
    if (stale.length === 0 && !found.some(hasMoved)) return true;
    const through = found.map(({ conversation, answer }): IndexedThrough => {
      const { through: last, changesThrough } = answer;
      return { conversation, epoch, through: last, changesThrough };
    });
    const continued = found.flatMap(({ before }) => before?.conversation ?? []);
    return this.#parts.tables.put({ parts, through, stale, continued });
  }

  /** Blocks of which the index has words that are gone. */
  async #stale(found: readonly Told[]): Promise<readonly IndexedBlock[]> {
    const trimmed = found
      .filter(({ answer }) => answer.first > 1)
      .map(({ conversation, answer }) => ({ conversation, first: answer.first }));
    const blocks = found.flatMap(({ conversation, before, answer }) => {
      const changed = answer.messages.filter(
        ({ sequence, deleted, editTimeMs }) =>
          sequence <= (before?.through ?? 0) && (deleted || editTimeMs > 0),
      );
      const numbers = new Set(changed.map(({ sequence }) => Math.floor(sequence / BLOCK_ROWS)));
      return [...numbers].map((block) => ({ conversation, block }));
    });
    return trimmed.length === 0 ? blocks : [...blocks, ...(await this.#parts.tables.cut(trimmed))];
  }

  async #readAgain({ conversation, block }: IndexedBlock): Promise<readonly IndexedPart[]> {
    const messages: Standing['messages'][number][] = [];
    const end = (block + 1) * BLOCK_ROWS;
    for (let through = Math.max(1, block * BLOCK_ROWS) - 1; through < end - 1; ) {
      const reached = { through, changesThrough: ALL_CHANGES };
      const answer = await this.#parts.journal.standing(conversation, reached);
      messages.push(...(answer?.messages.filter(({ sequence }) => sequence < end) ?? []));
      if (answer?.hasMore !== true) break;
      through = answer.through;
    }
    return this.#partsOf(conversation, messages);
  }

  #partsOf(
    conversation: Uint8Array,
    messages: readonly Standing['messages'][number][],
  ): readonly IndexedPart[] {
    const blocks = new Map<
      number,
      { stems: Set<string>; messages: Standing['messages'][number][] }
    >();
    for (const message of messages) {
      if (message.deleted || message.content?.message === undefined) continue;
      const block = Math.floor(message.sequence / BLOCK_ROWS);
      const known = blocks.get(block) ?? { stems: new Set(), messages: [] };
      blocks.set(block, known);
      known.messages.push(message);
      addStems(message, known.stems);
    }
    return [...blocks].map(([block, { stems, messages: found }]) => {
      const sequences = found.map(({ sequence }) => sequence);
      const times = found.map(({ timeMs }) => timeMs);
      return {
        conversation,
        block,
        first: Math.min(...sequences),
        last: Math.max(...sequences),
        firstTimeMs: Math.min(...times),
        lastTimeMs: Math.max(...times),
        ...this.#parts.hashes.all(stems),
      };
    });
  }
}

/** What came since its first reading is in the journal again: a conversation that never rests keeps no other waiting. */
function isUnfinished({ head, answer }: Told): boolean {
  return answer.hasMore && Math.min(answer.through, answer.changesThrough) < head;
}

function hasMoved({ before, answer }: Told): boolean {
  return answer.through !== before?.through || answer.changesThrough !== before.changesThrough;
}

function isOfDatabase(thrown: unknown): boolean {
  return ['BACKEND_UNAVAILABLE', 'INVARIANT'].includes(toParleyError(thrown).reason);
}
