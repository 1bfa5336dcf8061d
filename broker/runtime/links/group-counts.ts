/**
 * Sends count updates, at most once per second per conversation because they fan out to many users. In groups, the
 * authors of the latest 100 rows receive delivery and read counts for those rows if they are connected. After a delete, or an
 * edit that changes mentions, connected members who had not read the message receive their new counts.
 */
import type { Clock, Timers } from '../../../core/clock.ts';
import { ParleyError } from '../../../core/errors.ts';
import { IdMap } from '../../../core/collections/id-map.ts';
import type { ReceiptCounts } from '../../../core/wire/link-payload.ts';
import { countsAsMessage, RowView } from '../../../core/commands/row.ts';
import type { ConversationMachine, ConversationView } from '../../conversation/contract.ts';
import type { Planner } from '../../fanout/planner.ts';
import type { Routes } from '../../fanout/routes.ts';
import { TimeSlicer } from '../flush/time-slicer.ts';
import { toExtent, type BlockReads } from '../rows/block-reads.ts';

const ROWS_COUNTED = 100;
/** Stop watching a conversation after this many sweeps without a marker update. */
const QUIET_SWEEPS_MAX = 60;

interface WatchedGroup {
  readonly conversation: Uint8Array;
  /** A split can move the conversation to another shard. */
  shard: number;
  isMarked: boolean;
  /** The latest row deleted since the last sweep, or 0 if none. */
  deletedThrough: number;
  /** The latest row deleted since the conversation has been watched, or 0 if none. */
  lastDeleted: number;
  quietSweeps: number;
  /** Maps each sequence number to the counts that were last sent for it. */
  told: Map<number, string>;
}

interface GroupCountsOptions {
  readonly machines: readonly ConversationMachine[];
  /** A stopped shard's state may be partially updated. */
  readonly isStopped?: (shard: number) => boolean;
  /** Loads an evicted conversation into its shard's machine. */
  readonly loadConversation: (conversation: Uint8Array) => Promise<unknown>;
  readonly planner: Planner;
  readonly routes: Routes;
  readonly getEpoch: (shard: number) => number;
  readonly clock: Clock;
  readonly timers: Timers;
}

export class GroupCounts {
  readonly #options: GroupCountsOptions;
  readonly #watched = new IdMap<WatchedGroup>();
  readonly #slices: TimeSlicer;
  /** The shards whose recent unread counts must be sent again in the next sweep. */
  #repeatedShards = new Set<number>();
  #reads: BlockReads | undefined;
  #isSweeping = false;

  constructor(options: GroupCountsOptions) {
    this.#options = options;
    this.#slices = new TimeSlicer(options.clock, options.timers);
  }

  /** Called once the store has been fully constructed. */
  setReads(reads: BlockReads): void {
    this.#reads = reads;
  }

  onMarker(shard: number, conversation: Uint8Array): void {
    this.#watch(shard, conversation).isMarked = true;
  }

  /** A follower only remembers the delete, in case it becomes the leader. */
  onDelete(shard: number, conversation: Uint8Array, sequence: number, isLeading: boolean): void {
    const watched = this.#watch(shard, conversation);
    watched.quietSweeps = 0;
    watched.lastDeleted = Math.max(watched.lastDeleted, sequence);
    if (isLeading) watched.deletedThrough = Math.max(watched.deletedThrough, sequence);
  }

  /** Called when a gateway resumes the shard's feed. A replay does not include the unread counts that follow a delete. */
  repeatUnreadCounts(shard: number): void {
    this.#repeatedShards.add(shard);
  }

  /** Called once per second. Periodically yields to the event loop. Only one sweep runs at a time. */
  async sweep(): Promise<void> {
    if (this.#isSweeping) return;
    this.#isSweeping = true;
    const slices = this.#slices;
    slices.begin();
    const repeated = this.#repeatedShards;
    this.#repeatedShards = new Set();
    for (const watched of [...this.#watched.values()]) {
      if (repeated.has(watched.shard)) watched.deletedThrough = watched.lastDeleted;
      if (watched.deletedThrough > 0) await this.#recount(watched);
      if (watched.isMarked) {
        watched.isMarked = false;
        watched.quietSweeps = 0;
        this.#sendReceipts(watched);
      } else if (++watched.quietSweeps > QUIET_SWEEPS_MAX) {
        this.#watched.delete(watched.conversation);
      }
      if (slices.isOver) await slices.yieldToLoop();
    }
    this.#isSweeping = false;
  }

  #watch(shard: number, conversation: Uint8Array): WatchedGroup {
    const known = this.#watched.get(conversation);
    if (known !== undefined) {
      known.shard = shard;
      return known;
    }
    const watched: WatchedGroup = {
      conversation: conversation.slice(),
      shard,
      isMarked: false,
      deletedThrough: 0,
      lastDeleted: 0,
      quietSweeps: 0,
      told: new Map(),
    };
    this.#watched.set(watched.conversation, watched);
    return watched;
  }

  #getView({ shard, conversation }: WatchedGroup): ConversationView | undefined {
    const { machines, isStopped } = this.#options;
    return isStopped?.(shard) === true ? undefined : machines[shard]?.view(conversation);
  }

  /** Clients cannot compute these counts, so a recount that does not finish is repeated in the next sweep. */
  async #recount(watched: WatchedGroup): Promise<void> {
    const { deletedThrough } = watched;
    watched.deletedThrough = 0;
    if (!(await this.#sendUnreadCounts(watched, deletedThrough)))
      watched.deletedThrough = Math.max(watched.deletedThrough, deletedThrough);
  }

  /** Returns false if the conversation is unavailable. The store can evict it before the sweep, or during any yield. */
  async #sendUnreadCounts(watched: WatchedGroup, deletedThrough: number): Promise<boolean> {
    const { planner, routes, getEpoch } = this.#options;
    if (this.#getView(watched) === undefined) await this.#tryLoad(watched);
    const members = this.#getView(watched);
    if (members === undefined) return false;
    const connected: Uint8Array[] = [];
    members.forEachMember((user) => {
      if (routes.get(user) !== undefined) connected.push(user.slice());
      return true;
    });
    for (const user of connected) {
      // A view is valid only during the current event loop iteration.
      let view = this.#getView(watched);
      if (view === undefined) {
        await this.#tryLoad(watched);
        view = this.#getView(watched);
      }
      if (view === undefined) return false;
      const origin = { shard: watched.shard, epoch: getEpoch(watched.shard), index: 0 };
      planner.sendOwnMarkers(origin, view, user, deletedThrough);
      if (this.#slices.isOver) await this.#slices.yieldToLoop();
    }
    return true;
  }

  async #tryLoad({ conversation }: WatchedGroup): Promise<void> {
    try {
      await this.#options.loadConversation(conversation);
    } catch (error) {
      // The store is overloaded, or no longer leads the shard.
      if (!(error instanceof ParleyError)) throw error;
    }
  }

  #sendReceipts(watched: WatchedGroup): void {
    const { planner, routes, getEpoch } = this.#options;
    const view = this.#getView(watched);
    if (view === undefined || this.#reads === undefined) return;
    const from = Math.max(1, view.head - ROWS_COUNTED + 1);
    // Limitation: rows that are no longer in memory are not counted here. Clients request the counts for those rows when
    // displaying them.
    const rows = this.#reads.peekLatest(toExtent(view), from, view.head);
    const isReachable = (user: Uint8Array): boolean => routes.get(user) !== undefined;
    const receipts = view.computeReceipts({ from, through: view.head, isReachable });
    const authors = new IdMap<{ user: Uint8Array; items: ReceiptCounts[] }>();
    const reported = new Map<number, string>();
    for (const bytes of rows) {
      const row = new RowView(bytes);
      if (!countsAsMessage(row) || routes.get(row.sender) === undefined) continue;
      const { sequence, sender } = row;
      const counts = { sequence, ...receipts.counts(sequence, sender, sender) };
      const key = `${counts.of},${counts.queued},${counts.delivered},${counts.read}`;
      reported.set(sequence, key);
      if (watched.told.get(sequence) === key) continue;
      const known = authors.get(sender);
      if (known === undefined) authors.set(sender, { user: sender, items: [counts] });
      else known.items.push(counts);
    }
    watched.told = reported;
    const place = { shard: watched.shard, epoch: getEpoch(watched.shard), index: 0 };
    for (const { user, items } of authors.values())
      planner.sendReceipts(place, watched.conversation, {
        users: [user],
        payload: { is: 'counts', items },
      });
  }
}
