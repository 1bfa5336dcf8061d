/** Wires up a shard with its per-shard components and passes its changes to the flusher. */
import type { Timers } from '../../../core/clock.ts';
import { encodeCommand } from '../../../core/commands/command-codec.ts';
import { COMMAND_KIND, NO_ID } from '../../../core/commands/command.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import type { Tasks } from '../../../core/concurrency/tasks.ts';
import type { AccountMachine } from '../../account/contract.ts';
import type { ConversationMachine } from '../../conversation/contract.ts';
import type { FeedHistories, FeedHistory } from '../../fanout/feed-history.ts';
import type { Planner } from '../../fanout/planner.ts';
import type { FeedSource } from '../../fanout/replay.ts';
import { Owner } from '../../placement/owner.ts';
import { getSettingsKey } from '../../placement/shard-settings.ts';
import type { ShardMap } from '../../placement/shard-map.ts';
import type { SimpleResponder } from '../commands/pending-responses.ts';
import type { CommandArena } from '../commands/command-arena.ts';
import { CommandLoader } from '../commands/command-loader.ts';
import type { Residency } from '../commands/residency.ts';
import type { StoreBudget } from '../commands/store-budget.ts';
import { Erasures } from '../flush/erasures.ts';
import { HeldRows } from '../flush/held-rows.ts';
import type { FlushCut } from '../flush/flush-cut.ts';
import type { FlushableShard } from '../flush/flusher.ts';
import type { SplitMeta } from '../flush/shard-meta.ts';
import { AccessJournal } from '../journal/access-journal.ts';
import { COURIER, Courier } from '../journal/courier.ts';
import { Heads } from '../journal/heads.ts';
import { HeldCommits } from '../journal/held-commits.ts';
import { JournalBuilder, type JournalCut } from '../journal/journal-builder.ts';
import { filterChanged, type UnflushedChanges } from '../journal/journal-changes.ts';
import { decodeJournal } from '../journal/journal.ts';
import type { UnflushedLog } from '../journal/read-log.ts';
import { StoredPart } from '../journal/log-page.ts';
import type { GroupCounts } from '../links/group-counts.ts';
import { EngineShardLog, type EngineShardLogOptions } from '../log/engine-shard-log.ts';
import type { ShardLog, ShardLogEntry } from '../log/shard-log.ts';
import type { StampClock } from '../log/stamp-clock.ts';
import type { BlockCache } from '../rows/block-cache.ts';
import type { BlockReads } from '../rows/block-reads.ts';
import type { HotTail } from '../rows/hot-tail.ts';
import { EvictedThreads } from '../rows/evicted-threads.ts';
import { Overlays } from '../rows/overlays.ts';
import { ExpiryIndex } from '../trims/expiry-index.ts';
import type { TrimmedRows } from '../trims/trimmed-overlays.ts';
import { ShardEffects } from './shard-effects.ts';
import { Shard } from './shard.ts';
import { ChannelIndex } from './channel-index.ts';
import { GroupIndex } from './group-index.ts';
import type { StateEntry } from '../../../storage-engine/contract.ts';
import type { SnapshotDescriptor } from '../../consensus/message.ts';
import { findDecision, listDecisions } from '../quarantine/decisions.ts';
import { QuarantineTable } from '../quarantine/quarantine-table.ts';

/** Components shared by all shards of a store. */
export interface StoreDependencies {
  readonly map: ShardMap;
  readonly timers: Timers;
  readonly tasks: Tasks;
  readonly log: Logger;
  readonly residency: Residency;
  readonly reads: BlockReads;
  readonly hotTail: HotTail;
  readonly cache: BlockCache;
  readonly planner: Planner;
  readonly counts: GroupCounts;
  readonly arena: CommandArena;
  readonly histories: FeedHistories;
  readonly budget: StoreBudget;
  readonly wrapLog: ((log: ShardLog) => ShardLog) | undefined;
  readonly stamps: StampClock;
  readonly schedule: () => void;
  readonly stopped: (shard: number) => void;
  readonly prepareSplit: (unit: ShardUnit, entry: ShardLogEntry) => boolean;
  readonly onLeaderChange: (shard: number, isLeading: boolean) => void;
  readonly submit: (
    destination: number,
    command: Uint8Array,
    answerer: SimpleResponder,
    request: number,
  ) => void;
}

interface ShardUnitOptions {
  readonly number: number;
  readonly store: StoreDependencies;
  readonly machine: ConversationMachine;
  readonly accounts: AccountMachine;
  /** The log index that the stored state was at on startup. */
  readonly floor: number;
  readonly modulus: number;
  readonly split: SplitMeta | undefined;
  readonly quarantines: readonly StateEntry[] | undefined;
  readonly raft: Omit<EngineShardLogOptions, 'shard' | 'events'>;
}

export class ShardUnit implements FlushableShard {
  readonly shard: Shard;
  readonly machine: ConversationMachine;
  readonly accounts: AccountMachine;
  readonly heads: Heads;
  readonly access: AccessJournal;
  readonly overlays: Overlays = new Overlays();
  readonly evictedThreads: EvictedThreads = new EvictedThreads();
  readonly erasures: Erasures = new Erasures();
  readonly held: HeldRows = new HeldRows();
  readonly due: ExpiryIndex;
  /** True once this store's trimmer has checked the whole shard for messages past their life. */
  isTrimmed = false;
  readonly channels: ChannelIndex;
  readonly groups: GroupIndex = new GroupIndex();
  readonly quarantine: QuarantineTable;
  /** The last entry in the stored state. */
  flushedAt: SnapshotDescriptor;
  /** This replica stores the slots that equal its number modulo this value. It is below the shard count until the replica has split. */
  modulus: number;
  split: SplitMeta | undefined;
  readonly #trimmed: TrimmedRows[] = [];
  readonly courier: Courier;
  readonly heldCommits: HeldCommits;
  readonly effects: ShardEffects;
  readonly log: EngineShardLog;
  readonly #journal = new JournalBuilder();
  readonly #history: FeedHistory;
  readonly #stamps: StampClock;
  readonly #hotTail: HotTail;
  /** The journal value being written by the current flush. */
  #flushing: JournalCut | undefined;

  constructor(options: ShardUnitOptions) {
    const { number, store, machine, accounts, floor } = options;
    this.machine = machine;
    this.modulus = options.modulus;
    this.split = options.split;
    this.accounts = accounts;
    this.heads = new Heads(floor);
    this.access = new AccessJournal(floor);
    this.#history = store.histories.create(number, floor);
    this.due = new ExpiryIndex(number);
    this.channels = new ChannelIndex(number, this.due);
    this.quarantine = new QuarantineTable(this.due, options.quarantines);
    this.flushedAt = options.raft.restored.snapshot;
    this.#stamps = store.stamps;
    this.#hotTail = store.hotTail;
    this.courier = new Courier({
      shards: store.map.shards,
      getShard: (user) => store.map.getShard(user),
      timers: store.timers,
      submit: store.submit,
      publish: () => this.#publishCursors(),
      onDelivered: (conversation) => this.heldCommits.onDelivered(conversation),
    });
    this.heldCommits = new HeldCommits({ courier: this.courier, timers: store.timers });
    this.effects = new ShardEffects({
      ...store,
      shard: number,
      machine,
      heads: this.heads,
      journal: this.#journal,
      access: this.access,
      history: this.#history,
      overlays: this.overlays,
      evictedThreads: this.evictedThreads,
      erasures: this.erasures,
      held: this.held,
      due: this.due,
      channels: this.channels,
      groups: this.groups,
      trimmed: this.#trimmed,
      courier: this.courier,
      heldCommits: this.heldCommits,
    });
    const needs = new CommandLoader({ ...store, machine, accounts, overlays: this.overlays });
    const owner = new Owner(number, store.map);
    const { effects } = this;
    const decisions = listDecisions(options.raft.restored.entries);
    this.shard = new Shard({
      ...store,
      shard: number,
      machine,
      accounts,
      owner,
      needs,
      effects,
      quarantine: this.quarantine,
      findDecision:
        decisions.length === 0 ? undefined : (index) => findDecision(decisions, index, this.log),
      getEpochStart: () => this.courier.epochStart,
      prepareSplit: (entry) => store.prepareSplit(this, entry),
    });
    this.log = new EngineShardLog({ ...options.raft, shard: number, events: this.shard });
    const { snapshot } = options.raft.restored;
    this.shard.start(store.wrapLog?.(this.log) ?? this.log, snapshot);
  }

  get flushedIndex(): number {
    return this.flushedAt.index;
  }

  /** Undefined unless the shard is serving as the leader. Only valid until the next entry is applied. */
  get feedSource(): FeedSource | undefined {
    const { shard, machine } = this;
    if (!shard.isServing) return undefined;
    return {
      shard: shard.shard,
      epoch: machine.settings.epoch,
      applied: shard.applied,
      history: this.#history,
      getView: (conversation) => machine.view(conversation),
      getRow: (conversation, sequence) => this.#hotTail.getRow(conversation, sequence),
    };
  }

  /** Returns the changes after the given index that have not been written to the stored journal yet. */
  getUnflushedChanges(after: number): UnflushedChanges {
    const flushing =
      this.#flushing === undefined ? [] : filterChanged(decodeJournal(this.#flushing.value), after);
    return {
      applied: this.shard.applied,
      flushedIndex: this.flushedIndex,
      conversations: [...flushing, ...this.#journal.listChangedAfter(after)],
    };
  }

  /**
   * The changes that have not been written to the stored journal yet. The result is only valid during the current event
   * loop iteration.
   */
  get unflushedLog(): UnflushedLog {
    const flushing = this.#flushing;
    return {
      applied: this.shard.applied,
      flushedIndex: this.flushedIndex,
      stampMs: this.#stamps.last,
      parts: [
        ...(flushing === undefined ? [] : [new StoredPart(decodeJournal(flushing.value))]),
        this.#journal,
      ],
    };
  }

  /** Retires the shard and its log because their state is being replaced. */
  retire(): void {
    this.shard.retire();
    this.log.retire();
  }

  /** The other replicas need to know what the courier has delivered, because one of them may become the next leader. */
  #publishCursors(): void {
    const { shard, courier, log } = this;
    if (log.isAlone || !shard.isServing) return;
    const command = encodeCommand({
      kind: COMMAND_KIND.consumed,
      timeMs: 0,
      key: getSettingsKey(shard.shard),
      caller: NO_ID,
      consumer: COURIER,
      cursors: [...courier.getCursors(shard.applied)],
    });
    shard.propose(command, {
      onCommit: () => undefined,
      refused: () => courier.schedulePublish(),
    });
  }

  // ---- FlushableShard

  cut(): FlushCut | undefined {
    const { shard, machine, accounts, courier, log } = this;
    // A stopped shard may have a partially applied entry, so its stored state is left as it was after the last flush.
    if (shard.isStopped || shard.applied === this.flushedIndex) return undefined;
    const hotTail = this.#hotTail;
    const number = shard.shard;
    const stampMs = this.#stamps.last;
    const journal = this.#journal.cut(stampMs);
    this.#flushing = journal;
    return {
      shard: number,
      applied: {
        at: log.snapshotAt(shard.applied, shard.appliedTerm),
        stampMs,
        split: this.split,
      },
      couriers: courier.getCursors(shard.applied),
      rows: hotTail.cut(number),
      units: machine.takeDirty(),
      pages: accounts.takeDirty(),
      overlays: this.overlays.cut(),
      evictedThreads: this.evictedThreads.cut(),
      erasures: this.erasures.cut(),
      held: this.held.cut(),
      due: this.due.cut(),
      trimmed: this.#trimmed.splice(0),
      journal,
      access: this.access.cut(),
    };
  }

  onFlushed(cut: FlushCut): void {
    const { index } = cut.applied.at;
    this.flushedAt = cut.applied.at;
    this.#flushing = undefined;
    this.machine.onFlushed();
    this.accounts.onFlushed();
    this.overlays.onFlushed();
    this.evictedThreads.onFlushed();
    this.erasures.onFlushed();
    this.held.onFlushed();
    this.due.onFlushed();
    this.access.onFlushed(cut.access);
    this.log.trim(index);
  }
}
