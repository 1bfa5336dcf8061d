/**
 * Indexes messages as a journal consumer (platform/journal). It reads the current state of each conversation's
 * changed rows and adds their tokens to the index. If a message is edited or deleted, its whole block is reindexed, so
 * that the removed text does not leave any trace. Under load, changes wait in the backlog.
 */
import { setImmediate } from 'node:timers/promises';
import { sameBytes } from '../../../core/bytes.ts';
import type { Clock } from '../../../core/clock.ts';
import { toParleyError } from '../../../core/errors.ts';
import { encodeUuid } from '../../../core/ids.ts';
import { getSearchText } from '../../../core/search-normalization.ts';
import type { Consumer, ShardChanges, ShardFailures } from '../../../platform/journal/contract.ts';
import type { Backlog, BacklogEntry } from './backlog.ts';
import {
  BLOCK_ROWS,
  type IndexedBlock,
  type IndexedPart,
  type IndexProgress,
  type IndexStore,
} from './contract.ts';
import { getBlockNumber, type PartBuilder, type ConversationState } from './part-builder.ts';
import type { BrokerJournal } from '../../../platform/broker-client/broker-queries.ts';
import { LeaseLostError } from '../../../platform/jobs/lease.ts';

interface IndexerOptions {
  readonly tables: Omit<IndexStore, 'find'>;
  readonly journal: Pick<BrokerJournal, 'readState'>;
  readonly builder: PartBuilder;
  readonly backlog: Backlog;
  /** Returns this worker's shards, and the number of all shards. */
  readonly getShards: () => { readonly owned: readonly number[]; readonly count: number };
  readonly sleep: (ms: number) => Promise<void>;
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

interface FetchedPage extends Required<PendingConversation> {
  /** The previous indexing progress, or undefined if the conversation was not indexed. */
  readonly before: IndexProgress | undefined;
  readonly answer: ConversationState;
}

type DueConversation = Pick<BacklogEntry, 'conversation' | 'shard'>;

const NOTHING = { through: 0, changesThrough: 0 };

/** The pause between rounds. */
const POLL_MS = 500;
/** While this many conversations change per round, rounds start less often, so that each read covers more messages. */
const BUSY_CONVERSATIONS = 16;
const BUSY_ROUND_MS = 850;
/** While indexing is deferred, a round takes this long, and its work is spread over several steps. */
const LAZY_ROUND_MS = 2_000;
const LAZY_STEPS = 8;
const PROGRESS_AT_ONCE = 1024;
/** A change ends this pause early. */
const IDLE_MS = 1_000;
/** The number of conversations read concurrently. Each may use half a megabyte. */
const CONVERSATIONS_AT_ONCE = 32;
/**
 * When messages arrive one at a time, each is stored in its own part. Once a block has this many parts, it is rebuilt
 * into a few large ones.
 */
const FRAGMENTS_MAX = 8;
/** An append with this much text is not a fragment: it nearly fills a part, so rebuilding would save little space. */
const FRAGMENT_UNITS = 2_000;
/** A full block has a lower rebuild threshold, because nothing more will be appended to it. */
const FULL_BLOCK_FRAGMENTS_MAX = 3;

export class SearchIndexer implements Consumer {
  readonly begins = 'all';
  readonly isIdempotent = true;
  readonly #options: IndexerOptions;
  /** Everything committed before this time is indexed or in the backlog. Until the first round ends, this is that round's start time. */
  #completeTimeMs: number | undefined;
  #isBusy = false;

  constructor(options: IndexerOptions) {
    this.#options = options;
  }

  /** The index lag, or undefined if indexing has not started. */
  get lagMs(): number | undefined {
    const sinceMs = this.#completeTimeMs;
    const { clock, backlog } = this.#options;
    return sinceMs === undefined
      ? undefined
      : clock.nowMs() - Math.min(sinceMs, backlog.completeTimeMs);
  }

  getDeferredSince(shard: number): number | undefined {
    return this.#options.backlog.getSince(shard);
  }

  async process(changes: readonly ShardChanges[]): Promise<ShardFailures> {
    const { backlog, clock } = this.#options;
    this.#completeTimeMs ??= clock.nowMs();
    this.#dropReassigned();
    this.#isBusy = changes.flatMap((one) => one.conversations).length >= BUSY_CONVERSATIONS;
    const failed = new Map<number, string>();
    for (const epoch of new Set(changes.map((one) => one.epoch))) {
      const shards = changes.filter((one) => one.epoch === epoch);
      await this.#enqueue(epoch, shards.filter(hasHeads));
      backlog.measureLoad();
      const urgent = shards
        .filter((one) => !hasHeads(one))
        .flatMap(({ shard, conversations }) =>
          conversations.map((conversation) => ({ shard, conversation })),
        );
      await this.#indexInSteps(epoch, urgent, failed, false);
      await this.#indexInSteps(
        epoch,
        backlog.listDue(shards),
        failed,
        backlog.isLazy && urgent.length === 0,
      );
    }
    return failed;
  }

  async onRoundEnd(isComplete: boolean, beganMs: number): Promise<number> {
    const { isIdle, upgrade, backlog, clock } = this.#options;
    this.#dropReassigned();
    if (isComplete || isIdle()) this.#completeTimeMs = beganMs;
    const tookMs = Math.max(0, clock.nowMs() - beganMs);
    const restMs = this.#isBusy ? BUSY_ROUND_MS - tookMs : 0;
    this.#isBusy = false;
    if (await upgrade()) return 0;
    if (backlog.isLazy && backlog.size > 0)
      return Math.max(LAZY_ROUND_MS / LAZY_STEPS, LAZY_ROUND_MS - tookMs);
    return isIdle() ? IDLE_MS : Math.max(POLL_MS, restMs);
  }

  /** After a backup is restored, sequence numbers refer to different messages, so the whole shard is reindexed. */
  onEpochChange(shard: number): Promise<void> {
    return this.#options.resetPosition(shard);
  }

  #dropReassigned(): void {
    const { owned, count } = this.#options.getShards();
    this.#options.backlog.retain(owned, count);
  }

  /** Adds the changed conversations to the backlog, except those in which only markers or settings have changed. */
  async #enqueue(epoch: number, shards: readonly ShardChanges[]): Promise<void> {
    const { backlog, tables } = this.#options;
    const completeTimeMs = this.#completeTimeMs ?? 0;
    const added = shards
      .flatMap((source) =>
        source.conversations.map((conversation, i) => ({
          source,
          conversation,
          head: source.heads?.[i] ?? 0,
          first: source.firstKept?.[i] ?? 0,
        })),
      )
      .filter(({ source, conversation, head }) => !backlog.update(source, conversation, head));
    for (let at = 0; at < added.length; at += PROGRESS_AT_ONCE) {
      const batch = added.slice(at, at + PROGRESS_AT_ONCE);
      const known = await tables.through(
        batch.map(({ conversation }) => conversation),
        epoch,
      );
      const checked = batch.map((one) => {
        const stored = known.get(encodeUuid(one.conversation));
        const {
          through = 0,
          changesThrough = 0,
          firstKept,
        } = stored?.epoch === epoch ? stored : {};
        const isBehind =
          Math.min(through, changesThrough) < one.head || one.first > (firstKept ?? Infinity);
        return {
          ...one,
          through,
          isBehind,
          mayBeTrimmed: !isBehind && one.first > (firstKept ?? 1),
        };
      });
      // Retention adds no row. It requires a read only if it ends inside a part.
      const trimmed = checked.filter(({ mayBeTrimmed }) => mayBeTrimmed);
      const cut = trimmed.length === 0 ? [] : await tables.trim(trimmed);
      for (const { source, conversation, head, through, isBehind } of checked)
        if (isBehind || cut.some((one) => sameBytes(one.conversation, conversation)))
          backlog.add(source, conversation, { through, head, completeTimeMs });
    }
  }

  /** Adds the shards that could not be read to `failed`. `isPaced` spreads the steps over the round. */
  async #indexInSteps(
    epoch: number,
    due: readonly DueConversation[],
    failed: Map<number, string>,
    isPaced: boolean,
  ): Promise<void> {
    const { clock, sleep } = this.#options;
    const beganMs = clock.monotonicMs();
    const size = Math.min(
      CONVERSATIONS_AT_ONCE,
      Math.ceil(due.length / (isPaced ? LAZY_STEPS : 1)),
    );
    for (let at = 0; at < due.length; at += size) {
      const waitMs = Math.round(beganMs + (at / due.length) * LAZY_ROUND_MS - clock.monotonicMs());
      if (isPaced && waitMs > 0) await sleep(waitMs);
      const step = due.slice(at, at + size).filter(({ shard }) => !failed.has(shard));
      const shards = new Set(step.map(({ shard }) => shard));
      if (shards.size > 1 && (await this.#tryIndex(epoch, step)) === undefined) continue;
      // One unreadable shard must not hold back the others.
      for (const shard of shards) {
        const own = step.filter((one) => one.shard === shard);
        const cause = await this.#tryIndex(epoch, own);
        if (cause !== undefined) failed.set(shard, cause);
      }
    }
  }

  /** The conversations share their transactions. Returns the cause if any of them could not be read. */
  async #tryIndex(epoch: number, due: readonly DueConversation[]): Promise<string | undefined> {
    try {
      await this.#index(
        epoch,
        due.map(({ conversation }) => conversation),
      );
      for (const one of due) this.#options.backlog.remove(one);
      return undefined;
    } catch (thrown) {
      if (thrown instanceof LeaseLostError || isDatabaseError(thrown)) throw thrown;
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
      if (await this.#writePages(epoch, found)) left = found.filter(isUnfinished);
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

  /** Returns false if the index was cleared after these pages were read. */
  async #writePages(epoch: number, found: readonly FetchedPage[]): Promise<boolean> {
    const { tables } = this.#options;
    const trimmed = found
      .filter(({ before, answer }) => answer.first > (before?.firstKept ?? 1))
      .map(({ conversation, answer }) => ({ conversation, first: answer.first }));
    const cut = trimmed.length === 0 ? [] : await tables.trim(trimmed);
    // Tokenize one page per event loop iteration. All pages together can take a second, which would stall the gRPC
    // calls on this thread and keep their rate too low for the throttle to notice them.
    let turn = Promise.resolve();
    const steps = await Promise.all(
      found.map((page) => {
        turn = turn.then(() => setImmediate());
        return turn.then(() => this.#buildStep(epoch, page, cut));
      }),
    );
    const stale = steps.flatMap((step) => step.stale);
    // The journal also lists a conversation when a read or delivery marker moves, but that does not require a write.
    if (stale.length === 0 && !found.some(hasAdvanced)) return true;
    const parts = steps.flatMap((step) => step.parts);
    const through = steps.map((step) => step.through);
    const continued = found.flatMap(({ before }) => before?.conversation ?? []);
    return tables.put({ parts, through, stale, continued });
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

/** Heads are missing during a scan, in a very long journal page, and while a node runs an older version. */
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
function computeRevision(before: IndexProgress | undefined, answer: ConversationState): number {
  const { through, changesThrough } = before ?? NOTHING;
  const head = answer.conversation?.head ?? 0;
  return (through + changesThrough + head) * 256 + Math.min(255, answer.through - through);
}

function isFragment(added: ConversationState['messages']): boolean {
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

function isDatabaseError(thrown: unknown): boolean {
  return ['BACKEND_UNAVAILABLE', 'INVARIANT'].includes(toParleyError(thrown).reason);
}
