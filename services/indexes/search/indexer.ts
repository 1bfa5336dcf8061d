/**
 * Indexes messages as a journal consumer (platform/journal). It appends new messages from each shard's log, and reads
 * the current state of the conversations that the log cannot bring up to date. If a message is edited or deleted, its
 * whole block is reindexed, so that the removed text does not leave any trace.
 */
import { setImmediate } from 'node:timers/promises';
import { sameBytes } from '../../../core/bytes.ts';
import { splitIntoChunks } from '../../../core/collections/chunks.ts';
import type { Clock } from '../../../core/clock.ts';
import { toParleyError } from '../../../core/errors.ts';
import { encodeUuid } from '../../../core/ids.ts';
import { getSearchText } from '../../../core/portable/search/search-normalization.ts';
import type { Consumer, ShardChanges, ShardFailures } from '../../../platform/journal/contract.ts';
import {
  BLOCK_ROWS,
  type IndexedBlock,
  type IndexedPart,
  type IndexProgress,
  type IndexStore,
} from './contract.ts';
import { countNewRows, LogReader, type Append, type StaleConversation } from './log-reader.ts';
import { getBlockNumber, type PartBuilder, type IndexableMessage } from './part-builder.ts';
import type {
  BrokerJournal,
  SearchQueries,
} from '../../../platform/broker-client/broker-queries.ts';
import { LeaseLostError } from '../../../platform/jobs/lease.ts';

interface IndexerOptions {
  readonly tables: Omit<IndexStore, 'find'>;
  readonly journal: Pick<BrokerJournal, 'readState'>;
  readonly builder: PartBuilder;
  readonly readLog: SearchQueries['readLog'];
  /** Runs after each round. Resolves to true if there is more work to do immediately. */
  readonly upgrade: () => Promise<boolean>;
  /** Discards the shard's position, so that indexing starts over. */
  readonly resetPosition: (shard: number) => Promise<void>;
  /** Called after each step with its duration. Resolves when the chat load is low enough to run the next step. LeaseLostError aborts all work. */
  readonly throttle: (workedMs: number) => Promise<void>;
  /** True if all changes have been consumed and nothing has happened since, in which case a round can skip polling. */
  readonly isIdle: () => boolean;
  readonly clock: Clock;
}

/** A conversation with rows left to index. */
interface PendingConversation {
  readonly conversation: Uint8Array;
  /** The conversation's newest row as of the first read. Undefined until then. */
  readonly head?: number;
}

/** The fields of StandingAnswer (link.proto) that indexing needs. */
interface PageContents {
  readonly messages: readonly IndexableMessage[];
  readonly through: number;
  readonly changesThrough: number;
  readonly first: number;
  readonly hasMore: boolean;
  readonly conversation?: { readonly head: number } | undefined;
}

interface FetchedPage extends Required<PendingConversation> {
  /** The previous indexing progress, or undefined if the conversation was not indexed. */
  readonly before: IndexProgress | undefined;
  readonly answer: PageContents;
}

type DueConversation = Pick<StaleConversation, 'conversation' | 'shard'>;

const NOTHING = { through: 0, changesThrough: 0 };

/** The pause between rounds. */
const POLL_MS = 500;
/** While a round has this many changed conversations or new rows, rounds start less often, so that each covers more. */
const BUSY_CHANGES = 16;
/** A search must read what arrives in this time, within the limits of tail-finder.ts. */
const BUSY_ROUND_MS = 2_000;
const APPENDS_AT_ONCE = 512;
const PROGRESS_AT_ONCE = 1024;
/** A change ends this pause early. */
const IDLE_MS = 1_000;
/** The number of conversations read concurrently. Each may use half a megabyte. */
const CONVERSATIONS_AT_ONCE = 32;
/** The throttle acts only between steps, so conversations with many new rows share a step with fewer others. */
const LONG_READS_AT_ONCE = 8;
const LOGS_AT_ONCE = 16;
/**
 * When messages arrive one at a time, each is stored in its own part. Once a block has this many parts, it is rebuilt
 * into a few large ones.
 */
const FRAGMENTS_MAX = 24;
/** An append with this much text is not a fragment: it nearly fills a part, so rebuilding would save little space. */
const FRAGMENT_UNITS = 2_000;
/** A full block has a lower rebuild threshold, because nothing more will be appended to it. */
const FULL_BLOCK_FRAGMENTS_MAX = 3;

export class SearchIndexer implements Consumer {
  readonly begins = 'all';
  readonly isIdempotent = true;
  readonly #options: IndexerOptions;
  /** Everything committed before this time is indexed. Until the first round ends, this is that round's start time. */
  #completeTimeMs: number | undefined;
  #isBusy = false;

  constructor(options: IndexerOptions) {
    this.#options = options;
  }

  /** The index lag, or undefined if indexing has not started. */
  get lagMs(): number | undefined {
    const sinceMs = this.#completeTimeMs;
    return sinceMs === undefined ? undefined : this.#options.clock.nowMs() - sinceMs;
  }

  async process(changes: readonly ShardChanges[]): Promise<ShardFailures> {
    this.#completeTimeMs ??= this.#options.clock.nowMs();
    this.#isBusy = changes.flatMap((one) => one.conversations).length >= BUSY_CHANGES;
    const failed = new Map<number, string>();
    for (const [epoch, shards] of Map.groupBy(changes, (one) => one.epoch)) {
      const stale = await this.#findStale(epoch, shards.filter(hasHeads));
      this.#isBusy ||= countNewRows(stale) >= BUSY_CHANGES;
      const left = await this.#appendFromLogs(epoch, shards, stale);
      const unchecked = shards
        .filter((one) => !hasHeads(one))
        .flatMap(({ shard, conversations }) =>
          conversations.map((conversation) => ({ shard, conversation })),
        );
      const isLong = (one: StaleConversation): boolean => countNewRows([one]) >= BLOCK_ROWS;
      const short = left.filter((one) => !isLong(one));
      const steps = [
        ...splitIntoChunks([...short, ...unchecked], CONVERSATIONS_AT_ONCE),
        ...splitIntoChunks(left.filter(isLong), LONG_READS_AT_ONCE),
      ];
      for (const step of steps) await this.#indexStep(epoch, step, failed);
    }
    return failed;
  }

  async onRoundEnd(isComplete: boolean, beganMs: number): Promise<number> {
    const { isIdle, upgrade, clock } = this.#options;
    if (isComplete || isIdle()) this.#completeTimeMs = beganMs;
    const tookMs = Math.max(0, clock.nowMs() - beganMs);
    const restMs = this.#isBusy ? BUSY_ROUND_MS - tookMs : 0;
    this.#isBusy = false;
    if (await upgrade()) return 0;
    return isIdle() ? IDLE_MS : Math.max(POLL_MS, restMs);
  }

  /** After a backup is restored, sequence numbers refer to different messages, so the whole shard is reindexed. */
  onEpochChange(shard: number): Promise<void> {
    return this.#options.resetPosition(shard);
  }

  /** Returns the changed conversations, except those in which only markers or settings have changed. */
  async #findStale(
    epoch: number,
    shards: readonly ShardChanges[],
  ): Promise<readonly StaleConversation[]> {
    const { tables } = this.#options;
    const changed = shards.flatMap(({ shard, conversations, heads, firstKept }) =>
      conversations.map(
        (conversation, i): StaleConversation => ({
          shard,
          conversation,
          head: heads?.[i] ?? 0,
          first: firstKept?.[i] ?? 0,
          progress: undefined,
        }),
      ),
    );
    const stale: StaleConversation[] = [];
    for (const batch of splitIntoChunks(changed, PROGRESS_AT_ONCE)) {
      const known = await tables.through(
        batch.map(({ conversation }) => conversation),
        epoch,
      );
      const trimmed: StaleConversation[] = [];
      for (const one of batch) {
        const stored = known.get(encodeUuid(one.conversation));
        if (stored?.epoch === epoch) one.progress = stored;
        const { through = 0, changesThrough = 0, firstKept } = one.progress ?? {};
        if (Math.min(through, changesThrough) < one.head || one.first > (firstKept ?? Infinity))
          stale.push(one);
        else if (one.first > (firstKept ?? 1)) trimmed.push(one);
      }
      // Retention adds no row. It requires a read only if it ends inside a part.
      const cut = trimmed.length === 0 ? [] : await tables.trim(trimmed);
      for (const one of trimmed)
        if (cut.some(({ conversation }) => sameBytes(conversation, one.conversation)))
          stale.push(one);
    }
    return stale;
  }

  /** Returns the conversations that are still out of date. */
  async #appendFromLogs(
    epoch: number,
    shards: readonly ShardChanges[],
    stale: readonly StaleConversation[],
  ): Promise<readonly StaleConversation[]> {
    const { readLog, clock, throttle } = this.#options;
    const byShard = Map.groupBy(stale, ({ shard }) => shard);
    const readers = shards.map((one) => new LogReader(readLog, one, byShard.get(one.shard) ?? []));
    const left = new Set(stale);
    for (;;) {
      const step = readers.filter(({ hasMore }) => hasMore).slice(0, LOGS_AT_ONCE);
      if (step.length === 0) return [...left];
      const beganMs = clock.monotonicMs();
      const pages = await Promise.all(step.map((reader) => reader.readPage()));
      for (const appends of splitIntoChunks(pages.flat(), APPENDS_AT_ONCE)) {
        // Merging a block reads its conversation. If that fails, the separate reads isolate the shard.
        const written = await this.#writePages(epoch, appends.map(toPage)).catch(rethrowIfFatal);
        if (written === undefined) return [...left];
        for (const [i, { target, through }] of appends.entries()) {
          target.progress = written[i];
          if (through === target.head) left.delete(target);
        }
      }
      await throttle(clock.monotonicMs() - beganMs);
    }
  }

  /** Adds the shards that could not be read to `failed`. */
  async #indexStep(
    epoch: number,
    due: readonly DueConversation[],
    failed: Map<number, string>,
  ): Promise<void> {
    const step = due.filter(({ shard }) => !failed.has(shard));
    const byShard = Map.groupBy(step, ({ shard }) => shard);
    if (byShard.size > 1 && (await this.#tryIndex(epoch, step)) === undefined) return;
    // One unreadable shard must not hold back the others.
    for (const [shard, own] of byShard) {
      const cause = await this.#tryIndex(epoch, own);
      if (cause !== undefined) failed.set(shard, cause);
    }
  }

  /** The conversations share their transactions. Returns the cause if any of them could not be read. */
  async #tryIndex(epoch: number, due: readonly DueConversation[]): Promise<string | undefined> {
    try {
      await this.#index(
        epoch,
        due.map(({ conversation }) => conversation),
      );
      return undefined;
    } catch (thrown) {
      rethrowIfFatal(thrown);
      return toParleyError(thrown).message;
    }
  }

  async #index(epoch: number, conversations: readonly Uint8Array[]): Promise<void> {
    const { clock, throttle } = this.#options;
    let left: readonly PendingConversation[] = conversations.map((conversation) => ({
      conversation,
    }));
    while (left.length > 0) {
      const beganMs = clock.monotonicMs();
      const found = await this.#readPages(epoch, left);
      if ((await this.#writePages(epoch, found)) !== undefined) left = found.filter(isUnfinished);
      await throttle(clock.monotonicMs() - beganMs);
    }
  }

  /** Reads the next page of each conversation. */
  async #readPages(
    epoch: number,
    due: readonly PendingConversation[],
  ): Promise<readonly FetchedPage[]> {
    const { tables, journal } = this.#options;
    const known = await tables.through(
      due.map(({ conversation }) => conversation),
      epoch,
    );
    const pages = await Promise.all(
      due.map(async ({ conversation, head }): Promise<readonly FetchedPage[]> => {
        const stored = known.get(encodeUuid(conversation));
        const before = stored?.epoch === epoch ? stored : undefined;
        const answer = await journal.readState(conversation, before ?? NOTHING);
        if (answer === undefined) return [];
        return [{ conversation, head: head ?? answer.conversation?.head ?? 0, before, answer }];
      }),
    );
    return pages.flat();
  }

  /** Returns each page's new progress, or undefined if the index was cleared after the pages were read. */
  async #writePages(
    epoch: number,
    found: readonly FetchedPage[],
  ): Promise<readonly IndexProgress[] | undefined> {
    const { tables } = this.#options;
    const trimmed = found
      .filter(({ before, answer }) => answer.first > (before?.firstKept ?? 1))
      .map(({ conversation, answer }) => ({ conversation, first: answer.first }));
    const cut = trimmed.length === 0 ? [] : await tables.trim(trimmed);
    // Tokenize one page per event loop iteration. All pages together can take a second, which would stall the gRPC
    // calls on this thread and keep their rate too low for the throttle to notice them.
    let turn = Promise.resolve();
    const build = (page: FetchedPage) => {
      turn = turn.then(() => setImmediate());
      return turn.then(() => this.#buildStep(epoch, page, cut));
    };
    const steps = [];
    for (const pages of splitIntoChunks(found, CONVERSATIONS_AT_ONCE))
      steps.push(...(await Promise.all(pages.map(build))));
    const through = steps.map((step) => step.through);
    const stale = steps.flatMap((step) => step.stale);
    // The journal also lists a conversation when a read or delivery marker moves, but that does not require a write.
    if (stale.length === 0 && !found.some(hasAdvanced)) return through;
    const parts = steps.flatMap((step) => step.parts);
    const continued = found.flatMap(({ before }) => before?.conversation ?? []);
    return (await tables.put({ parts, through, stale, continued })) ? through : undefined;
  }

  /** Appends a conversation's new messages, and rebuilds any of its blocks that were edited, trimmed or fragmented. */
  async #buildStep(
    epoch: number,
    { conversation, before, answer }: FetchedPage,
    cut: readonly IndexedBlock[],
  ): Promise<{ parts: IndexedPart[]; stale: IndexedBlock[]; through: IndexProgress }> {
    const { builder, tables } = this.#options;
    const { messages, through, changesThrough } = answer;
    const known = before?.through ?? 0;
    const added = messages.filter(({ sequence }) => sequence > known);
    // A failed step may have left parts with an earlier version of the added messages.
    const maybeStored = tables.lacksTransactions === true ? through : known;
    const blocks = new Set([
      ...cut.filter((one) => sameBytes(one.conversation, conversation)).map(({ block }) => block),
      ...messages
        .filter(
          ({ sequence, deleted, editTimeMs }) =>
            sequence <= maybeStored && (deleted || editTimeMs > 0),
        )
        .map(({ sequence }) => getBlockNumber(sequence)),
    ]);
    const open = getBlockNumber(known + 1);
    const isFull = getBlockNumber(through + 1) > open;
    const fragments = (before?.fragments ?? 0) + (isFragment(added) ? 1 : 0);
    if (fragments >= (isFull ? FULL_BLOCK_FRAGMENTS_MAX : FRAGMENTS_MAX)) blocks.add(open);
    const appended = added.filter(({ sequence }) => !blocks.has(getBlockNumber(sequence)));
    const parts = [...(await builder.buildInSlices(conversation, appended))];
    const stale = [...blocks].map((block) => ({ conversation, block }));
    for (const one of stale) {
      const last = Math.min((one.block + 1) * BLOCK_ROWS - 1, through);
      parts.push(...(await builder.rebuild(one, last)).parts);
    }
    const left = isFull || blocks.has(open) ? 1 : fragments;
    return {
      parts,
      stale,
      through: {
        conversation,
        epoch,
        through,
        changesThrough,
        fragments: left,
        ...(tables.lacksTransactions === true && {
          firstKept: answer.first,
          revision: computeRevision(before, answer),
        }),
      },
    };
  }
}

function toPage({ target, messages, through }: Append): FetchedPage {
  const { conversation, head, first, progress: before } = target;
  const answer = {
    messages,
    through,
    changesThrough: through,
    first,
    hasMore: through < head,
    conversation: { head },
  };
  return { conversation, head, before, answer };
}

/** Heads are missing during a scan and in a very long journal page. */
function hasHeads({ heads, conversations }: ShardChanges): boolean {
  return heads?.length === conversations.length;
}

/**
 * Changes made after the first read will show up in the journal again, so we can stop here. This keeps a constantly
 * busy conversation from starving the others.
 */
function isUnfinished({ head, answer }: FetchedPage): boolean {
  return answer.hasMore && Math.min(answer.through, answer.changesThrough) < head;
}

/**
 * A later step starts from greater progress. A retry starts from the same progress, but sees a newer head or more rows
 * unless it writes the same parts.
 */
function computeRevision(before: IndexProgress | undefined, answer: PageContents): number {
  const { through, changesThrough } = before ?? NOTHING;
  const head = answer.conversation?.head ?? 0;
  return (through + changesThrough + head) * 256 + Math.min(255, answer.through - through);
}

function isFragment(added: readonly IndexableMessage[]): boolean {
  const units = added.reduce((sum, message) => sum + getSearchText(message).length, 0);
  return added.length > 0 && units < FRAGMENT_UNITS;
}

function hasAdvanced({ before, answer }: FetchedPage): boolean {
  return (
    answer.through !== before?.through ||
    answer.changesThrough !== before.changesThrough ||
    answer.first > (before.firstKept ?? Infinity)
  );
}

/** A lost lease or a database error ends the round. Other errors affect only one shard. */
function rethrowIfFatal(thrown: unknown): undefined {
  const isDatabaseError = ['BACKEND_UNAVAILABLE', 'INVARIANT'].includes(
    toParleyError(thrown).reason,
  );
  if (thrown instanceof LeaseLostError || isDatabaseError) throw thrown;
}
