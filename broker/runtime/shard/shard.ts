/**
 * A shard accepts commands and reads while it is the leader, and applies its log entries in order. It accesses the log
 * only through ShardLog.
 *
 * An exception in `apply` permanently stops this shard only, and reports the index. The shard's state may be partially
 * updated, so nothing more is flushed or served from it.
 */
import { readU53, viewOf } from '../../../core/bytes.ts';
import { COMMAND_KIND, commandKey, commandKind } from '../../../core/command.ts';
import type { ParleyError } from '../../../core/errors.ts';
import { invariant } from '../../../core/invariant.ts';
import type { Logger } from '../../../core/observe.ts';
import type { AccountMachine } from '../../account/contract.ts';
import type { ConversationMachine } from '../../conversation/contract.ts';
import type { Owner } from '../../placement/owner.ts';
import type { Answerer } from '../commands/answers.ts';
import type { CommandArena } from '../commands/command-arena.ts';
import type { CommandNeeds } from '../commands/command-needs.ts';
import { CommandsUnderWay } from '../commands/commands-under-way.ts';
import { REFUSED, refusalError, type RefusalKind } from '../commands/refusals.ts';
import type { StoreBudget } from '../commands/store-budget.ts';
import type { LoggedEntry, ShardLog, ShardLogEvents } from '../log/shard-log.ts';
import type { StampClock } from '../log/stamp-clock.ts';
import { AppliedSpans } from './applied-spans.ts';
import { ReadRounds } from './read-rounds.ts';
import type { ShardEffects } from './shard-effects.ts';

/** The maximum command size: Raft's entry size limit, minus the bytes that may be added when a marker update is completed. */
export const COMMAND_BYTES_MAX: number = 256 * 1024 - 64;
/**
 * The maximum number of entries to apply per event loop iteration. After startup, the backlog can be a second's worth
 * of entries or much more.
 */
const APPLIED_PER_TURN_MAX = 2048;
/** The maximum number of committed entries scanned at a time for state that must be loaded first. */
const LOOK_AHEAD_MAX = 512;

export interface ShardParts {
  readonly shard: number;
  readonly machine: ConversationMachine;
  readonly accounts: AccountMachine;
  readonly owner: Owner;
  readonly needs: CommandNeeds;
  readonly effects: ShardEffects;
  readonly arena: CommandArena;
  readonly budget: StoreBudget;
  readonly stamps: StampClock;
  readonly log: Logger;
  /** Schedules the store's next iteration. Called when there is something to propose or apply. */
  readonly arm: () => void;
  readonly stopped: (shard: number, index: number, cause: unknown) => void;
  /** Called when the shard gains or loses leadership. On gaining it, all entries before the shard's claim have been applied. */
  readonly leading: (shard: number, isLeading: boolean) => void;
}

export class Shard implements ShardLogEvents {
  readonly shard: number;
  readonly spans: AppliedSpans = new AppliedSpans();
  readonly #parts: ShardParts;
  readonly #commands: CommandsUnderWay;
  readonly #reads = new ReadRounds();
  #log: ShardLog | undefined;
  #applied = 0;
  #appliedTerm = 0;
  #stoppedAt = 0;
  #hasFailed = false;
  #isLoading = false;
  /** The index of the remotely proposed entry whose state is pinned in memory until the entry is applied. */
  #pinned = 0;
  #isLeading = false;
  #ledSince = 0;
  #leaderTerm = 0;

  constructor(parts: ShardParts) {
    this.shard = parts.shard;
    this.#parts = parts;
    this.#commands = new CommandsUnderWay(parts);
  }

  /** Called once, before any other method. `applied` is the last entry reflected in the state machines. */
  start(log: ShardLog, applied: { readonly index: number; readonly term: number }): void {
    invariant(this.#log === undefined, 'shard.started-once', { shard: this.shard });
    this.#log = log;
    this.#applied = applied.index;
    this.#appliedTerm = applied.term;
    this.spans.start(applied.index);
  }

  get log(): ShardLog {
    invariant(this.#log !== undefined, 'shard.started', () => ({ shard: this.shard }));
    return this.#log;
  }
  get applied(): number {
    return this.#applied;
  }
  get appliedTerm(): number {
    return this.#appliedTerm;
  }
  get isStopped(): boolean {
    return this.#stoppedAt !== 0;
  }
  /** True if the shard stopped because of a fault, rather than because its state is being replaced. */
  get hasFailed(): boolean {
    return this.#hasFailed;
  }
  /** True if the shard is the leader and has its settings, so it accepts commands and serves reads. */
  get isServing(): boolean {
    return this.#isLeading && !this.isStopped && this.#parts.machine.settings.epoch !== 0;
  }
  get isLeading(): boolean {
    return this.#isLeading;
  }
  /** The last committed index when this replica became leader. That entry is from its own term. */
  get ledSince(): number {
    return this.#ledSince;
  }
  get hasCommands(): boolean {
    return this.#commands.hasReady;
  }
  /** The number of pending responses plus the number of conversations that commands are waiting for. */
  get awaited(): number {
    return this.#commands.size;
  }

  /** Accepts a command and sends exactly one response, possibly before this method returns. */
  receive(bytes: Uint8Array, answerer: Answerer, request: number): void {
    const refusal = this.#mayNotTake(bytes);
    if (refusal === undefined) {
      this.#commands.take(bytes, answerer, request);
      return;
    }
    this.#parts.budget.countRefusal(refusal);
    answerer.refused(request, REFUSED[refusal]);
  }

  /** Proposes the shard's own settings command. It counts against the budget but is not rejected under load. */
  propose(command: Uint8Array, answerer: Answerer): void {
    this.#parts.budget.charge(this.shard, command.length);
    this.#commands.add(command, answerer, 0, command.length);
  }

  proposeAll(): void {
    this.#commands.propose(this.log);
  }

  /** Applies committed entries in order as long as their state is resident. Returns true if any entries were applied. */
  applyAll(): boolean {
    const { log } = this;
    if (this.#applied >= log.committed || this.isStopped || this.#isLoading) return false;
    const from = this.#applied;
    const last = Math.min(log.committed, from + APPLIED_PER_TURN_MAX);
    while (this.#applied < last) {
      const entry = log.entry(this.#applied + 1);
      const isOurs = this.#commands.isNext(entry.index, entry.term);
      if (!isOurs && entry.kind === 'command' && !this.#mayApply(entry)) break;
      if (!this.#apply(entry)) return false;
      this.#applied = entry.index;
      this.#appliedTerm = entry.term;
      if (this.spans.isEnd(entry.index))
        this.spans.ended(entry.index, this.#parts.machine.takeEffectsChecksum());
    }
    log.applied(this.#applied);
    if (this.#applied === last && last < log.committed) this.#parts.arm();
    this.#checkLeading();
    this.#reads.serve(this.#applied);
    return this.#applied > from;
  }

  /** Resolves to an applied index that covers all writes acknowledged so far. */
  readIndex(): Promise<number> {
    const isRefused = this.isStopped || !this.#isLeading;
    const read = isRefused ? undefined : this.#reads.join(this.log);
    if (read === undefined) return Promise.reject(this.#unavailable());
    this.#parts.arm();
    return read;
  }

  /** Called once the effects of the current event loop iteration have been collected. Later reads need a new round. */
  closeRound(): void {
    this.#reads.close();
  }

  // ---- ShardLogEvents

  read(context: number, index: number | undefined): void {
    if (index === undefined) this.#reads.refuse(context, this.#unavailable());
    else {
      this.#reads.named(context, index);
      this.#reads.serve(this.#applied);
    }
  }

  leadershipChanged(leaderTerm: number): void {
    this.#leaderTerm = leaderTerm;
    if (leaderTerm !== 0) return;
    this.#commands.leadershipLost();
    this.#reads.refuseAll(this.#unavailable());
    this.#setLeading(false);
  }

  // ---- internals

  #mayNotTake(bytes: Uint8Array): RefusalKind | undefined {
    if (this.isStopped) return 'stopped';
    if (!this.isServing) return this.log.isFollowing ? 'notLeader' : this.#whyUnled;
    if (bytes.length > COMMAND_BYTES_MAX) return 'tooLarge';
    if (!this.#parts.owner.owns(commandKey(bytes))) return 'moved';
    return this.#parts.budget.take(this.shard, bytes);
  }

  /**
   * Checks whether the state is resident for an entry that came from another leader or the WAL. If not, loads it along
   * with the state of the following entries. Applying resumes once this entry's state is loaded.
   */
  #mayApply(entry: LoggedEntry): boolean {
    const { needs } = this.#parts;
    if (needs.mayApply(entry.payload)) {
      this.#pin(entry);
      return true;
    }
    this.#isLoading = true;
    needs.loadToApply(entry.payload, (error) => {
      this.#isLoading = false;
      if (error !== undefined) return this.#stop(entry.index, error);
      this.#pin(entry);
      this.#parts.arm();
    });
    needs.prefetch(this.#commandsBehind(entry.index));
    return false;
  }

  /**
   * Pins the entry's state once it is loaded. Otherwise, a store under memory pressure would evict the state and have
   * to reload it before applying the entry.
   */
  #pin({ index, payload }: LoggedEntry): void {
    if (this.#pinned === index) return;
    this.#pinned = index;
    this.#parts.needs.pin(payload);
  }

  *#commandsBehind(index: number): Iterable<Uint8Array> {
    const { log } = this;
    const last = Math.min(log.committed, index + LOOK_AHEAD_MAX);
    for (let next = index + 1; next <= last; next++) {
      const { kind, payload } = log.entry(next);
      if (kind === 'command') yield payload;
    }
  }

  #apply(entry: LoggedEntry): boolean {
    try {
      if (entry.kind === 'command') this.#applyCommand(entry);
      else if (entry.kind === 'claim') this.#parts.owner.claim(entry.term);
      return true;
    } catch (thrown) {
      this.#stop(entry.index, thrown);
      return false;
    }
  }

  #applyCommand({ index, term, payload }: LoggedEntry): void {
    const { machine, accounts, effects, needs, stamps } = this.#parts;
    const kind = commandKind(payload);
    stamps.raise(readU53(viewOf(payload), 8));
    // Take the pending response only after the state machine has applied the entry. If applying throws, `#stop`
    // responds.
    if (kind >= COMMAND_KIND.accountMembership && kind < COMMAND_KIND.shardSettings) {
      const user = commandKey(payload);
      const applied = accounts.apply(index, payload);
      if (applied.is !== 'none') this.spans.account(applied.accountSequence);
      needs.appliedAccount(user);
      effects.account(index, user, applied);
      const due = this.#commands.answerFor(index, term);
      if (due !== undefined) effects.answerAccount(index, user, applied, due);
      return;
    }
    if (kind === COMMAND_KIND.consumed) {
      effects.consumed(index, payload);
      const due = this.#commands.answerFor(index, term);
      if (due !== undefined) effects.answerAccount(index, commandKey(payload), { is: 'none' }, due);
      return;
    }
    const applied = machine.apply(index, payload);
    effects.conversation(index, applied, this.#commands.answerFor(index, term));
    if (kind === COMMAND_KIND.shardSettings) effects.settled();
  }

  /** Called when the stored state is being replaced. Nothing more is applied, served or flushed. */
  retire(): void {
    if (this.isStopped) return;
    this.#stoppedAt = Math.max(this.#applied, 1);
    this.#commands.stop();
    this.#reads.refuseAll(this.#unavailable());
  }

  #stop(index: number, cause: unknown): void {
    if (this.isStopped) return;
    this.#stoppedAt = index;
    this.#hasFailed = true;
    this.#parts.log.error('a shard stopped after an error while applying an entry', {
      shard: this.shard,
      index,
      cause: String(cause),
    });
    this.#commands.stop();
    this.#reads.refuseAll(this.#unavailable());
    this.#parts.stopped(this.shard, index, cause);
  }

  get #whyUnled(): RefusalKind {
    return this.log.isEngineAway === true ? 'engineAway' : 'starting';
  }

  #checkLeading(): void {
    if (!this.#isLeading && this.#leaderTerm !== 0 && this.log.isReady) this.#setLeading(true);
  }

  #setLeading(isLeading: boolean): void {
    if (this.#isLeading === isLeading) return;
    this.#isLeading = isLeading;
    if (isLeading) this.#ledSince = this.log.committed;
    this.#parts.effects.isPlanning = isLeading;
    this.#parts.leading(this.shard, isLeading);
  }

  #unavailable(): ParleyError {
    return refusalError(this.isStopped ? 'stopped' : 'notLeader', { shard: this.shard });
  }
}
