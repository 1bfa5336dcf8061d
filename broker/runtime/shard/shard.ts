/**
 * One shard: takes commands and reads while it leads, and applies the entries of its log in order. Of
 * the log it sees only ShardLog.
 *
 * A throw in `apply` stops this shard alone, for good, naming the index: its state may be half done,
 * so nothing of it is flushed or answered any more.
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

/** Beyond this an entry is refused: Raft's bound, less what completing a mark may add. */
export const COMMAND_BYTES_MAX: number = 256 * 1024 - 64;
/** Entries applied in one turn: after a start there may be a second's worth, or many. */
const APPLIED_PER_TURN_MAX = 2048;
/** Committed entries looked through at once for state that must be loaded first. */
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
  /** Has the store's next turn run soon: there is something to propose or to apply. */
  readonly arm: () => void;
  readonly stopped: (shard: number, index: number, cause: unknown) => void;
  /** The shard began to lead (everything before its claim is applied), or ceased to. */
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
  /** The entry from elsewhere whose state is kept in memory until it is applied. */
  #pinned = 0;
  #isLeading = false;
  #ledSince = 0;
  #leaderTerm = 0;

  constructor(parts: ShardParts) {
    this.shard = parts.shard;
    this.#parts = parts;
    this.#commands = new CommandsUnderWay(parts);
  }

  /** Called once, before anything else. `applied` = the entry whose state the machines hold. */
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
  /** Stopped on a fault, not because its state is being replaced. */
  get hasFailed(): boolean {
    return this.#hasFailed;
  }
  /** Leads, and has its settings: takes commands and serves reads. */
  get isServing(): boolean {
    return this.#isLeading && !this.isStopped && this.#parts.machine.settings.epoch !== 0;
  }
  get isLeading(): boolean {
    return this.#isLeading;
  }
  /** The last committed index when this replica began to lead: one of its own term. */
  get ledSince(): number {
    return this.#ledSince;
  }
  get hasCommands(): boolean {
    return this.#commands.hasReady;
  }
  /** Answers that are owed, and conversations that commands wait for. */
  get awaited(): number {
    return this.#commands.size;
  }

  /** Takes a command; exactly one answer follows, maybe before this returns. */
  receive(bytes: Uint8Array, answerer: Answerer, request: number): void {
    const refusal = this.#mayNotTake(bytes);
    if (refusal === undefined) {
      this.#commands.take(bytes, answerer, request);
      return;
    }
    this.#parts.budget.countRefusal(refusal);
    answerer.refused(request, REFUSED[refusal]);
  }

  /** The shard's own: settings. Counted, but not refused by load. */
  propose(command: Uint8Array, answerer: Answerer): void {
    this.#parts.budget.charge(this.shard, command.length);
    this.#commands.add(command, answerer, 0, command.length);
  }

  proposeAll(): void {
    this.#commands.propose(this.log);
  }

  /** Applies committed entries in order while their state is resident. Returns whether there were any. */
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

  /** Resolves to an applied index at or above everything acknowledged so far. */
  readIndex(): Promise<number> {
    const isRefused = this.isStopped || !this.#isLeading;
    const read = isRefused ? undefined : this.#reads.join(this.log);
    if (read === undefined) return Promise.reject(this.#unavailable());
    this.#parts.arm();
    return read;
  }

  /** The turn's effects are collected: reads asked from now on need a round of their own. */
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

  // ---- inside

  #mayNotTake(bytes: Uint8Array): RefusalKind | undefined {
    if (this.isStopped) return 'stopped';
    if (!this.isServing) return this.log.isFollowing ? 'notLeader' : this.#whyUnled;
    if (bytes.length > COMMAND_BYTES_MAX) return 'tooLarge';
    if (!this.#parts.owner.owns(commandKey(bytes))) return 'moved';
    return this.#parts.budget.take(this.shard, bytes);
  }

  /**
   * Whether the state of an entry is resident that was not proposed here: it came from another leader or
   * out of the WAL. If not, loads it, together with the state of the entries behind it; applying goes on
   * when its own is there.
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

  /** Once it is loaded: a store short of memory would else evict it before it is applied, and load it again. */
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
    // The answer is taken only after the machine has applied: if that throws, `#stop` answers.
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

  /** The stored state is being replaced: nothing is applied, answered or flushed here any more. */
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
    this.#parts.log.error('a shard has stopped on a fault in apply', {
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
