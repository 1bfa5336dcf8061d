/**
 * The reads that broker/service uses to answer queries. Conversations come from the state machines and are loaded on
 * demand. Rows are returned with their overlays. Recent changes come from the heads, and older ones from the
 * conversation headers.
 */
import { EMPTY, sameBytes } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { encodeArrival, type Arrival } from '../../core/wire/link-payload.ts';
import { redactRow, RowView } from '../../core/commands/row.ts';
import type { TypingSignal } from '../../core/wire/typing-signal.ts';
import type { StateStore } from '../../storage-engine/contract.ts';
import type { AccountMachine, DirectoryView } from '../account/contract.ts';
import type { ConversationMachine, ConversationView } from '../conversation/contract.ts';
import type { Planner } from '../fanout/planner.ts';
import type { ShardMap } from '../placement/shard-map.ts';
import { toRejectionError } from './commands/rejections.ts';
import type { Residency } from './commands/residency.ts';
import type { StoreBudget } from './commands/store-budget.ts';
import {
  getRowBytes,
  type ChangedRows,
  type LogRange,
  type RowRange,
  type CurrentRow,
} from './contract.ts';
import type { Erasures } from './flush/erasures.ts';
import { readStoredHeldRows, type HeldRows } from './flush/held-rows.ts';
import type { DeliveryBarrier } from './journal/delivery-barrier.ts';
import {
  readChanges,
  listStored,
  type JournalChanges,
  type UnflushedChanges,
} from './journal/journal-changes.ts';
import type { AccessJournal, AccessPage } from './journal/access-journal.ts';
import type { Heads } from './journal/heads.ts';
import { readLogAfter, type UnflushedLog } from './journal/read-log.ts';
import type { LogPage } from './journal/log-page.ts';
import { toExtent, type BlockReads, type Extent } from './rows/block-reads.ts';
import type { FollowedThread } from '../conversation/thread-index.ts';
import type { EvictedThreads, ThreadFollower } from './rows/evicted-threads.ts';
import type { Overlays, StoredOverlay } from './rows/overlays.ts';
import { ReadMeter } from './read-meter.ts';
import { hideIfOverdue } from './trims/overdue-rows.ts';
import { getRetentionMs } from '../../core/rules/retention.ts';
import type { Shard } from './shard/shard.ts';
import type { Plain } from '../../proto/codec.ts';
import type {
  ChannelMatch,
  ChannelsQuery,
  GroupsQuery,
} from '../../proto/gen/parley/broker/v1/channel_link_pb.ts';
import type { ChannelIndex } from './shard/channel-index.ts';
import { type GroupIndex, GroupIndexLoader } from './shard/group-index.ts';
import { quarantinedError } from '../../core/quarantine-error.ts';
import type { Quarantine, QuarantineTable } from './quarantine/quarantine-table.ts';

/** The maximum number of row reads waiting for the state store. Additional reads would miss their deadline. */
export const STORED_READS_MAX = 4096;
/** The maximum number of pending conversation and account loads. Loads are batched, so even a long queue drains quickly. */
export const PENDING_LOADS_MAX = 262_144;

/** The parts of a shard that are needed to serve reads. */
interface ReadableShard {
  readonly shard: Shard;
  readonly machine: ConversationMachine;
  readonly accounts: AccountMachine;
  readonly heads: Heads;
  readonly overlays: Overlays;
  readonly evictedThreads: EvictedThreads;
  readonly erasures: Erasures;
  readonly held: HeldRows;
  readonly access: AccessJournal;
  readonly courier: { readonly epochStart: number };
  readonly unflushedLog: UnflushedLog;
  readonly channels: ChannelIndex;
  readonly groups: GroupIndex;
  readonly quarantine: QuarantineTable;
  readonly isTrimmed: boolean;
  getUnflushedChanges(after: number): UnflushedChanges;
}

export interface StoreReadsDependencies {
  /** If omitted, every shard counts as local. */
  readonly local?: { readonly units: StoreReadsDependencies['shards'] };
  /** The configured epoch. No shard has a later one. */
  readonly epoch?: number;
  readonly limits?: { readonly historyMs: number };
  readonly getStartMs?: () => number;
  readonly state: StateStore;
  readonly map: ShardMap;
  readonly shards: readonly ReadableShard[];
  readonly residency: Residency;
  readonly reads: BlockReads;
  readonly planner: Planner;
  readonly waits: Pick<DeliveryBarrier, 'wait' | 'waitForAvailable'>;
  readonly budget: StoreBudget;
}

interface Change {
  readonly target: number;
  readonly changeSequence: number;
}

interface SharedState {
  epoch: number;
  storedReads: number;
  groupLoader?: GroupIndexLoader;
}

export class StoreReads {
  readonly meter: ReadMeter = new ReadMeter();
  readonly #deps: StoreReadsDependencies;
  /** The state that all of a store's queries share. */
  readonly #shared: SharedState;
  #overdueAtMs = 0;

  constructor(deps: StoreReadsDependencies, shared: SharedState = { epoch: 0, storedReads: 0 }) {
    this.#deps = deps;
    this.#shared = shared;
  }

  /**
   * Returns the same reads with a meter of their own. Until a shard has been trimmed, they can hide the messages whose
   * life had ended when the store started.
   */
  forQuery({ hidesOverdue = false } = {}): StoreReads {
    const reads = new StoreReads(this.#deps, this.#shared);
    if (hidesOverdue) reads.#overdueAtMs = this.#deps.getStartMs?.() ?? 0;
    return reads;
  }

  /** All shards share one epoch, but a shard that this store does not hold has none. That may be the first shard. */
  get epoch(): number {
    const { local, shards, epoch } = this.#deps;
    // Most queries read the epoch, so they must not visit every shard.
    if (this.#shared.epoch === epoch) return epoch;
    for (const { machine } of local?.units ?? shards)
      this.#shared.epoch = Math.max(this.#shared.epoch, machine.settings.epoch);
    return this.#shared.epoch;
  }

  /** The operator's retention period, or 0 if there is none. */
  get historyMs(): number {
    return this.#deps.limits?.historyMs ?? 0;
  }

  getShard(raw: Uint8Array): number {
    return this.#deps.map.getShard(raw);
  }

  /** Resolves to an applied index that includes everything acknowledged before the call. */
  readIndex(shard: number): Promise<number> {
    return this.#getShardAt(shard).shard.readIndex();
  }

  getAppliedIndex(shard: number): number {
    return this.#getShardAt(shard).shard.applied;
  }

  /**
   * Returns an index that is higher than any index read from a previous leader of the shard. The value does not change
   * as long as this node remains the leader.
   */
  getLeaderStartIndex(shard: number): number {
    return this.#getShardAt(shard).shard.ledSince;
  }

  /** Returns the group's member limit. The group does not need to exist yet. */
  membersMax(raw: Uint8Array): number {
    return this.#getShardById(raw).machine.settings.membersMax;
  }

  /** Returns the feature level supported by all replicas of the conversation's shard (broker/conversation/features.ts). */
  featureLevel(raw: Uint8Array): number {
    return this.#getShardById(raw).machine.settings.featureLevel;
  }

  /**
   * Returns the conversation, loading it if necessary, or undefined if it does not exist. The view is only valid in the
   * current event loop iteration, so copy what you need before you await.
   */
  async loadConversation(raw: Uint8Array): Promise<ConversationView | undefined> {
    const { machine, shard } = this.#getShardById(raw);
    this.meter.countConversations(1);
    while (!machine.isResident(raw)) await this.#load(machine, raw);
    this.#assertServing(shard, raw);
    return machine.view(raw);
  }

  /** Loads several conversations in one batch and calls `each` for every conversation, in the order given. */
  async loadConversations(
    raws: readonly Uint8Array[],
    each: (i: number, view: ConversationView | undefined) => void,
  ): Promise<void> {
    this.meter.countConversations(raws.length);
    const missing = raws.filter((raw) => !this.#getShardById(raw).machine.isResident(raw));
    await Promise.all(missing.map((raw) => this.#load(this.#getShardById(raw).machine, raw)));
    for (const [i, raw] of raws.entries()) {
      const { machine, shard } = this.#getShardById(raw);
      // If more conversations were requested than fit in memory, reload the evicted ones individually.
      while (!machine.isResident(raw)) await this.#load(machine, raw);
      this.#assertServing(shard, raw);
      each(i, machine.view(raw));
    }
  }

  /** Returns the rows in the range, oldest first. */
  async readRows(raw: Uint8Array, range: RowRange): Promise<readonly CurrentRow[]> {
    const extent = await this.#loadExtent(raw);
    if (extent === undefined) return [];
    const { from, through } = clamp(extent, range);
    return this.#readCurrentRows(extent, from, through);
  }

  /** Returns rows [from, through], oldest first, for a reader that visits many conversations and does not come back. */
  readRowsOnce(extent: Extent, from: number, through: number): Promise<readonly CurrentRow[]> {
    return this.#readCurrentRows(extent, from, through, 'readOverlaysOnce');
  }

  /**
   * Returns the rows up to sequence number `through` that were modified by a row after sequence number `above`, in the
   * order they were modified. The result is limited by `limit` and `bytesMax`, but the first row is always included.
   */
  async changed(
    raw: Uint8Array,
    range: {
      readonly above: number;
      readonly through: number;
      readonly limit: number;
      readonly bytesMax: number;
      /** Also returns the root of each changed reply. The change index omits a root that lost a reply. */
      readonly withThreadRoots?: boolean;
    },
  ): Promise<ChangedRows> {
    const { above, limit, bytesMax } = range;
    const extent = await this.#loadExtent(raw);
    if (extent === undefined || extent.overlayCount === 0)
      return { rows: [], through: above, isWhole: true };
    const { changes, isWhole } = await this.#readRowChanges(extent, raw, range);
    const rows: CurrentRow[] = [];
    let bytes = 0;
    let reached = above;
    const readOnce = async (target: number): Promise<CurrentRow[]> =>
      rows.some(({ sequence }) => sequence === target)
        ? []
        : this.#readCurrentRows(extent, target, target);
    for (const { target, changeSequence } of changes.slice(0, limit)) {
      const current = await readOnce(target);
      const root = current[0] === undefined ? 0 : new RowView(current[0].row).threadRoot;
      if (root > 0 && range.withThreadRoots === true) current.push(...(await readOnce(root)));
      bytes += current.reduce((sum, row) => sum + getRowBytes(row), 0);
      if (rows.length > 0 && bytes > bytesMax) return { rows, through: reached, isWhole: false };
      rows.push(...current);
      reached = changeSequence;
    }
    return { rows, through: reached, isWhole: isWhole && changes.length <= limit };
  }

  /** Returns the changes after `above`, in order. The result contains at least `limit` changes, if there are that many. */
  async #readRowChanges(
    extent: Extent,
    raw: Uint8Array,
    range: { readonly above: number; readonly through: number; readonly limit: number },
  ): Promise<{ readonly changes: readonly Change[]; readonly isWhole: boolean }> {
    const { above, through, limit } = range;
    const { overlays } = this.#getShardById(raw);
    const pending = [...overlays.iterate(raw)].filter(
      ({ changeSequence, target }) => changeSequence > above && target <= through,
    );
    const newer = new Set(pending.map(({ target }) => target));
    const changes: Change[] = [...pending];
    let isWhole = false;
    // Skip changes that are superseded by a pending change or that target rows after `through`.
    for (let cursor = above; !isWhole && changes.length - pending.length < limit;) {
      const stored = await this.#readStored((reads) =>
        reads.readChanges(extent.conversation, cursor, limit),
      );
      this.meter.countDiskRead(stored.length);
      for (const change of stored)
        if (change.target <= through && !newer.has(change.target)) changes.push(change);
      isWhole = stored.length < limit;
      cursor = stored.at(-1)?.changeSequence ?? cursor;
    }
    changes.sort((a, b) => a.changeSequence - b.changeSequence);
    return { changes, isWhole };
  }

  /** Returns the thread index of each conversation. All conversations must be in one shard. */
  async readThreadIndexes(raws: readonly Uint8Array[]): Promise<readonly Uint8Array[]> {
    if (raws[0] === undefined) return [];
    const { overlays } = this.#getShardById(raws[0]);
    this.meter.countDiskRead(raws.length);
    return this.#readStored((reads) => reads.readThreadIndexes(raws, overlays));
  }

  /** Returns the member's unread threads that have left the thread index. */
  async readEvictedThreads(follower: ThreadFollower): Promise<readonly FollowedThread[]> {
    const { evictedThreads } = this.#getShardById(follower.raw);
    const threads = await this.#readStored((reads) =>
      reads.readEvictedThreads(follower, evictedThreads),
    );
    this.meter.countDiskRead(threads.length);
    return threads;
  }

  /** Returns the sequence number of the newest row at or before the given time, or 0 if there is none. */
  async findSequenceAt(raw: Uint8Array, timeMs: number): Promise<number> {
    const extent = await this.#loadExtent(raw);
    if (extent === undefined) return 0;
    const { buckets } = extent;
    // Timestamps always increase, except after a clock correction. In that case several rows may match, and the search
    // returns one of them.
    const bucket = buckets.findLastIndex(({ firstTimeMs }) => firstTimeMs <= timeMs);
    if (bucket < 0) return 0;
    let low = buckets[bucket]?.firstSequence ?? 0;
    let high = (buckets[bucket + 1]?.firstSequence ?? extent.head + 1) - 1;
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      const [row] = await this.#readStored((reads) => reads.readRows(extent, middle, middle));
      if (row !== undefined && new RowView(row).timeMs <= timeMs) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  /**
   * Checks the given conversations, all in one shard, and returns the ones that changed for the user after
   * `sinceIndex`, along with when they changed. Recent indexes are served from memory, and older ones from the
   * conversation headers.
   */
  async findChangedConversations(question: {
    readonly shard: number;
    readonly sinceIndex: number;
    readonly conversations: Uint8Array;
    readonly user: Uint8Array;
  }): Promise<{
    readonly askedAtIndex: number;
    readonly changed: Uint8Array;
    readonly timesMs: readonly number[];
  }> {
    const { shard, sinceIndex, conversations, user } = question;
    const { heads } = this.#getShardAt(shard);
    const requestIndex = await this.readIndex(shard);
    const changed: Uint8Array[] = [];
    const times = new Map<Uint8Array, number>();
    const unknown: Uint8Array[] = [];
    const reaches = sinceIndex >= heads.floor;
    this.meter.countRows(conversations.length / 16);
    for (let at = 0; at < conversations.length; at += 16) {
      const raw = conversations.subarray(at, at + 16);
      const last = heads.getLastChange(raw, user);
      const head = heads.getHead(raw);
      if (last > sinceIndex || sinceIndex === 0) {
        changed.push(raw);
        if (head === undefined) unknown.push(raw);
        else times.set(raw, head.timeMs);
      } else if (!reaches) unknown.push(raw);
    }
    const known = new Set(changed);
    const found = new Set<Uint8Array>();
    await this.loadConversations(unknown, (i, view) => {
      const raw = unknown[i] as Uint8Array;
      if (view === undefined) return;
      const last = Math.max(view.lastIndex, view.getUserChangeIndex(user));
      if (!known.has(raw) && last <= sinceIndex) return;
      found.add(raw);
      times.set(raw, view.lastTimeMs);
    });
    for (const raw of found) if (!known.has(raw)) changed.push(raw);
    const bytes = new Uint8Array(changed.length * 16);
    for (const [i, raw] of changed.entries()) bytes.set(raw, i * 16);
    return {
      askedAtIndex: requestIndex,
      changed: bytes,
      timesMs: changed.map((raw) => times.get(raw) ?? 0),
    };
  }

  /**
   * Resolves once everything committed before the call, in any shard, has reached the user's account log. Wait for this
   * before requesting the directory's read index.
   */
  waitForDelivery(user: Uint8Array): Promise<void> {
    return this.#deps.waits.wait(user);
  }

  /** Like `waitForDelivery`, but returns the `skipped` shards and the shards that timed out instead of rejecting. */
  waitForAvailableDelivery(user: Uint8Array, skipped: readonly number[]): Promise<number[]> {
    return this.#deps.waits.waitForAvailable(user, skipped);
  }

  async loadDirectory(
    user: Uint8Array,
    allowsQuarantined = false,
  ): Promise<DirectoryView | undefined> {
    const { accounts, shard } = this.#getShardById(user);
    while (!accounts.isResident(user))
      await this.#awaitLoad((done) => this.#deps.residency.loadAccount(accounts, user, done));
    this.#assertServing(shard, user);
    if (!allowsQuarantined && this.isQuarantined(user)) throw quarantinedError('account');
    return accounts.view(user);
  }

  /** Returns the shard's conversations that changed after the given index, for readers that maintain their own cursor. */
  async readChanges(shard: number, after: number): Promise<JournalChanges> {
    await this.readIndex(shard);
    const unflushed = this.#getShardAt(shard).getUnflushedChanges(after);
    const changes = await readChanges(this.#deps.state, shard, after, unflushed);
    return { ...changes, conversations: this.#filterOwned(shard, changes.conversations) };
  }

  /** If the range starts before the oldest record in the journal, the page starts at that record and reports any gap. */
  async readLog(shard: number, range: LogRange): Promise<LogPage> {
    await this.readIndex(shard);
    const at = this.#getShardAt(shard);
    const isOfBefore = range.epoch !== 0 && range.epoch !== this.epoch;
    const after = isOfBefore ? Math.min(range.after, at.courier.epochStart) : range.after;
    const page = await readLogAfter(this.#deps.state, shard, { ...range, after }, at);
    this.#assertServing(at.shard);
    page.rows = this.#filterOwned(shard, page.rows);
    page.marks = this.#filterOwned(shard, page.marks);
    return page;
  }

  /** A position from another epoch continues where the logs may differ. */
  async readAccess(
    shard: number,
    position: Pick<LogRange, 'after' | 'epoch'>,
  ): Promise<AccessPage & { readonly epochStart: number }> {
    await this.readIndex(shard);
    const at = this.#getShardAt(shard);
    const { epochStart } = at.courier;
    const isOfBefore = position.epoch !== 0 && position.epoch !== this.epoch;
    const after = isOfBefore ? Math.min(position.after, epochStart) : position.after;
    const { applied } = at.shard;
    const page = await at.access.read(this.#deps.state, { shard, after, applied });
    this.#assertServing(at.shard);
    return { ...page, epochStart };
  }

  /** Whether users must not read the conversation. A kept command may have ended their access. */
  isQuarantined(raw: Uint8Array): boolean {
    return this.#getShardById(raw).quarantine.get(raw) !== undefined;
  }

  listQuarantines(shard: number): readonly Quarantine[] {
    return this.#getShardAt(shard)
      .quarantine.list()
      .filter(({ key }) => this.getShard(key) === shard);
  }

  /**
   * Whether the conversation is on hold, which prevents its data from being permanently erased. Must be called in the
   * same event loop iteration in which the conversation was read.
   */
  isHeld(raw: Uint8Array): boolean {
    return this.#getShardById(raw).machine.isHeld(raw);
  }

  /**
   * Returns the original content of the rows that were erased while the conversation was on hold, oldest first,
   * starting after the given sequence number.
   */
  async readHeldRows(
    raw: Uint8Array,
    range: { readonly above: number; readonly limit: number },
  ): Promise<readonly Uint8Array[]> {
    const extent = await this.#loadExtent(raw);
    if (extent === undefined) return [];
    const { held, erasures } = this.#getShardById(raw);
    const found = new Map<number, Uint8Array>();
    // Rows on hold that have not been saved by a flush yet are either in memory or still in their original block.
    for (const { conversation, sequence, row } of held.listPending())
      if (sameBytes(conversation, raw)) found.set(sequence, row);
    for (const sequence of erasures.listHeld(raw)) {
      const [row] = await this.#readStored((reads) => reads.readRows(extent, sequence, sequence));
      if (row !== undefined) found.set(sequence, row);
    }
    for (const stored of await readStoredHeldRows(this.#deps.state, raw, range))
      found.set(stored.sequence, await this.#deps.reads.archive.resolveHeld(stored));
    const above = [...found].filter(([sequence]) => sequence > range.above);
    const sorted = above.sort(([a], [b]) => a - b).slice(0, range.limit);
    return sorted.map(([, row]) => row);
  }

  /**
   * Returns the shard's stored conversations after `after`, or from the start if `after` is empty. An empty result
   * means that there are no more. Changes after `through` may be missing.
   */
  async listStored(
    shard: number,
    after: Uint8Array,
  ): Promise<{ readonly conversations: readonly Uint8Array[]; readonly through: number }> {
    const { state, map } = this.#deps;
    await this.readIndex(shard);
    const { flushedIndex: through } = this.#getShardAt(shard).getUnflushedChanges(Infinity);
    const place = { shard, shards: map.shards };
    return { conversations: await listStored(state, place, after), through };
  }

  /** Searches a shard's channels. Call `readIndex` first. */
  searchChannels(request: Plain<ChannelsQuery>): Promise<Plain<ChannelMatch>[]> {
    const { state, map } = this.#deps;
    return this.#getShardAt(request.shard).channels.search(state, request, map.shards);
  }

  /** Searches a shard's groups, or returns the state of an index that cannot answer. Call `readIndex` first. */
  async searchGroups(request: Plain<GroupsQuery>): Promise<Uint8Array[] | GroupIndex['state']> {
    const { groups, shard } = this.#getShardAt(request.shard);
    await (this.#shared.groupLoader ??= new GroupIndexLoader(this.#deps)).load(groups);
    this.#assertServing(shard);
    return groups.state === 'ready' ? groups.search(request, this.#deps.map.shards) : groups.state;
  }

  /** Returns the number of members, excluding the sender, who do not have a connected device. */
  countQueued(view: ConversationView, sender: Uint8Array): number {
    return this.#deps.planner.countQueued(view, sender);
  }

  hasRoute(user: Uint8Array): boolean {
    return this.#deps.planner.isConnected(user);
  }

  /** Whether the user is connected to more than one gateway. */
  isShared(user: Uint8Array): boolean {
    return this.#deps.planner.isShared(user);
  }

  /** Notifies the user's gateways of where a device's connection falls in the arrival order. */
  notifyArrival(user: Uint8Array, device: Uint8Array, arrival: Arrival): void {
    const place = { shard: this.getShard(user), epoch: this.epoch, index: 0 };
    this.#deps.planner.sendArrival(place, user, encodeArrival(device, arrival));
  }

  sendTyping(view: ConversationView, signal: TypingSignal): void {
    const place = { shard: this.getShard(view.conversation), epoch: this.epoch, index: 0 };
    this.#deps.planner.sendTyping(place, view, signal);
  }

  /** Both halves of a split shard keep the whole journal from before the split. */
  #filterOwned<T extends { readonly conversation: Uint8Array }>(
    shard: number,
    items: readonly T[],
  ): T[] {
    return items.filter(({ conversation }) => this.getShard(conversation) === shard);
  }

  async #loadExtent(raw: Uint8Array): Promise<Extent | undefined> {
    const view = await this.loadConversation(raw);
    return view === undefined ? undefined : toExtent(view, this.meter);
  }

  #readCurrentRows(
    extent: Extent,
    from: number,
    through: number,
    readOverlays: 'readOverlays' | 'readOverlaysOnce' = 'readOverlays',
  ): Promise<CurrentRow[]> {
    const rows = this.#readWithOverlays(extent, from, through, readOverlays);
    return this.#overdueAtMs === 0 || this.#getShardById(extent.conversation).isTrimmed
      ? rows
      : rows.then((read) => this.#hideOverdue(extent.conversation, read));
  }

  async #hideOverdue(raw: Uint8Array, rows: CurrentRow[]): Promise<CurrentRow[]> {
    const view = this.#getShardById(raw).machine.view(raw) ?? (await this.loadConversation(raw));
    const keptMs = view === undefined ? 0 : getRetentionMs(view.keeping, this.historyMs);
    return rows.map((row) => hideIfOverdue(row, this.#overdueAtMs, keptMs));
  }

  /** Returns rows [from, through] with their overlays. */
  async #readWithOverlays(
    extent: Extent,
    from: number,
    through: number,
    readOverlays: 'readOverlays' | 'readOverlaysOnce',
  ): Promise<CurrentRow[]> {
    if (from > through) return [];
    this.meter.countRows(through - from + 1);
    const { reads } = this.#deps;
    const { conversation } = extent;
    // Get the erasures first, because a flush may finish and discard them while we are still reading a block from
    // before that flush.
    const erased = this.#getShardById(conversation).erasures.getPending(conversation);
    const rows =
      reads.peekRows(extent, from, through) ??
      (await this.#readStored(() => reads.readRows(extent, from, through)));
    const { overlays, machine, erasures } = this.#getShardById(conversation);
    // Get the overlay count again, because a row may have changed while we were loading.
    const overlayCount = machine.view(conversation)?.overlayCount ?? extent.overlayCount;
    if (overlayCount === 0)
      return rows.map((row, i) => ({ sequence: from + i, row, overlay: EMPTY }));
    const before = new Map([...overlays.iterate(conversation)].map((o) => [o.target, o.value]));
    const stored: ReadonlyMap<number, StoredOverlay> =
      reads.peekOverlays(conversation) ??
      (await this.#readStored(() =>
        reads[readOverlays]({ ...extent, overlayCount }, from, through),
      ));
    return rows.map((read, i) => {
      const sequence = from + i;
      // Until the next flush, a stored block may still contain the body of a deleted message.
      const isErased = erased?.has(sequence) === true || erasures.has(conversation, sequence);
      const row = isErased ? redactRow(read) : read;
      const pending = overlays.get(conversation, sequence)?.value ?? before.get(sequence);
      const overlay = pending ?? stored.get(sequence)?.value ?? EMPTY;
      this.meter.countOverlay(overlay.length);
      return { sequence, row, overlay };
    });
  }

  /** Reads from the state store, or rejects if too many reads are already waiting. */
  async #readStored<T>(read: (reads: BlockReads) => Promise<T>): Promise<T> {
    if (this.#shared.storedReads >= STORED_READS_MAX) throw this.#overloadedError();
    this.#shared.storedReads++;
    try {
      return await read(this.#deps.reads);
    } finally {
      this.#shared.storedReads--;
    }
  }

  #load(machine: ConversationMachine, raw: Uint8Array): Promise<void> {
    return this.#awaitLoad((done) => this.#deps.residency.loadConversation(machine, raw, done));
  }

  #awaitLoad(load: (done: () => void) => void): Promise<void> {
    const { residency } = this.#deps;
    if (residency.waiting >= PENDING_LOADS_MAX) return Promise.reject(this.#overloadedError());
    this.meter.countLoad();
    return new Promise((done) => load(done));
  }

  #overloadedError(): ParleyError {
    this.#deps.budget.countRejection('queries');
    return toRejectionError('queries');
  }

  #getShardById(raw: Uint8Array): ReadableShard {
    return this.#getShardAt(this.#deps.map.getShard(raw));
  }

  #getShardAt(shard: number): ReadableShard {
    const found = this.#deps.shards[shard];
    if (found === undefined)
      throw new ParleyError('SHARD_UNAVAILABLE', 'shard not found', { shard });
    return found;
  }

  /**
   * Called just before building the response. A stopped shard may have a partially applied entry, and a replica that is
   * not the leader may not know yet that a member was removed.
   */
  #assertServing(shard: Shard, key?: Uint8Array): void {
    if (key !== undefined && this.#getShardById(key).shard !== shard)
      throw toRejectionError('notLeader', { shard: shard.shard });
    if (shard.isLeading && !shard.isStopped) return;
    throw toRejectionError(shard.isStopped ? 'stopped' : 'notLeader', { shard: shard.shard });
  }
}

function clamp(extent: Extent, range: RowRange): { from: number; through: number } {
  const from = Math.max(1, range.from);
  const through = Math.min(extent.head, range.through);
  return range.newest
    ? { from: Math.max(from, through - range.limit + 1), through }
    : { from, through: Math.min(through, from + range.limit - 1) };
}
