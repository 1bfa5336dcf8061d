/**
 * A shard accepts commands and reads while it is the leader, and applies its log entries in order. It only accesses the
 * log through ShardLog.
 *
 * If `apply` throws, the state may be partially updated, so this object never flushes or serves again. The fault handler
 * (quarantine/fault-handler.ts) replaces it.
 */
import { readU53, toDataView } from '../../../core/bytes.ts';
import {
  COMMAND_HEADER_BYTES,
  COMMAND_KIND,
  commandKey,
  commandKind,
  isAccountCommand,
  QUARANTINE_ACTION,
  type QuarantineCommand,
} from '../../../core/commands/command.ts';
import type { ParleyError } from '../../../core/errors.ts';
import { invariant } from '../../../core/invariant.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import type { AccountMachine } from '../../account/contract.ts';
import type { ConversationMachine } from '../../conversation/contract.ts';
import type { Owner } from '../../placement/owner.ts';
import type { Responder } from '../commands/pending-responses.ts';
import { detachRows } from '../commands/attached-rows.ts';
import { InFlightCommands, type InFlightCommandsOptions } from '../commands/in-flight-commands.ts';
import { REJECTIONS, toRejectionError, type RejectionKind } from '../commands/rejections.ts';
import type { ShardLogEntry, ShardLog, ShardLogEvents } from '../log/shard-log.ts';
import { AppliedSpans } from './applied-spans.ts';
import { ReadRounds } from './read-rounds.ts';
import type { ShardEffects } from './shard-effects.ts';
import { checkQuarantine, isStranger } from '../quarantine/admission.ts';
import { describeCommand, hasSubject } from '../quarantine/command-traits.ts';
import { decodeQuarantine, type Decision } from '../quarantine/decisions.ts';
import type { KeptCommand, QuarantineTable } from '../quarantine/quarantine-table.ts';

/**
 * The maximum command size. This is Raft's entry size limit, minus headroom for the bytes that may be added to a marker
 * update when it is filled in.
 */
export const COMMAND_BYTES_MAX: number = 256 * 1024 - 64;
/**
 * The maximum number of entries to apply per event loop iteration. After startup, the backlog can be a second's worth
 * of entries or much more.
 */
const APPLIED_PER_TURN_MAX = 2048;
/** How many committed entries to scan ahead at a time when looking for state to preload. */
const LOOK_AHEAD_MAX = 512;

export interface ApplyFault {
  readonly index: number;
  /** Undefined unless the command belongs to one conversation or account. */
  readonly command: KeptCommand | undefined;
  /** The term in which this replica proposed the entry and is known not to have acknowledged it, or 0. */
  readonly unacknowledgedTerm: number;
}

export interface ShardOptions extends InFlightCommandsOptions {
  readonly machine: ConversationMachine;
  readonly accounts: AccountMachine;
  readonly owner: Owner;
  readonly effects: ShardEffects;
  readonly log: Logger;
  /** Schedules the store's next iteration. Called when there is something to propose or apply. */
  readonly schedule: () => void;
  /** Called before a split entry is applied. Returns false until the stored state has been split. */
  readonly prepareSplit: (entry: ShardLogEntry) => boolean;
  readonly quarantine: QuarantineTable;
  /** Undefined if the log held no quarantine decision when the shard started. */
  readonly findDecision: ((index: number) => Decision | 'pending' | undefined) | undefined;
  readonly getEpochStart: () => number;
  readonly stopped: (shard: number) => void;
  /**
   * Called when the shard gains or loses leadership. By the time it is reported as leader, all entries before its
   * leadership claim have been applied.
   */
  readonly onLeaderChange: (shard: number, isLeading: boolean) => void;
}

export class Shard implements ShardLogEvents {
  readonly shard: number;
  readonly spans: AppliedSpans = new AppliedSpans();
  readonly #options: ShardOptions;
  readonly #commands: InFlightCommands;
  readonly #reads = new ReadRounds();
  #log: ShardLog | undefined;
  #applied = 0;
  #appliedTerm = 0;
  #stoppedAt = 0;
  #hasFailed = false;
  #fault: ApplyFault | undefined;
  /** The last entry whose effects have begun, and may therefore have reached a client. */
  #published = 0;
  /** True if the replica has failed and is not expected to recover by itself. */
  isHalted = false;
  #isLoading = false;
  /**
   * The index of the entry, proposed by another replica, whose state is currently pinned in memory. The pin is held
   * until the entry is applied.
   */
  #pinned = 0;
  #isLeading = false;
  #leadingSince = 0;
  #leaderTerm = 0;

  constructor(options: ShardOptions) {
    this.shard = options.shard;
    this.#options = options;
    this.#commands = new InFlightCommands(options);
  }

  /** Called once, before any other method. `applied` is the last entry reflected in the state machines. */
  start(log: ShardLog, applied: { readonly index: number; readonly term: number }): void {
    invariant(this.#log === undefined, 'shard.started-once', { shard: this.shard });
    this.#log = log;
    this.#applied = applied.index;
    this.#appliedTerm = applied.term;
    this.spans.start(Math.max(applied.index, this.#options.quarantine.lastDecisionIndex));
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
  /** Set from an exception in `apply` until the shard is retired. */
  get fault(): ApplyFault | undefined {
    return this.#fault;
  }
  /** True if the shard is the leader and its settings have been applied, meaning that it can accept commands and serve reads. */
  get isServing(): boolean {
    return this.#isLeading && !this.isStopped && this.#options.machine.settings.epoch !== 0;
  }
  get isLeading(): boolean {
    return this.#isLeading;
  }
  /** The commit index at the time this replica became leader. The entry at that index is from this leader's own term. */
  get ledSince(): number {
    return this.#leadingSince;
  }
  get hasCommands(): boolean {
    return this.#commands.hasReady;
  }
  /** The number of pending responses plus the number of conversations that commands are waiting for. */
  get awaited(): number {
    return this.#commands.size;
  }

  /** Accepts a command and sends exactly one response, possibly before this method returns. */
  receive(bytes: Uint8Array, answerer: Responder, request: number): void {
    const rejection = this.#checkAdmission(bytes);
    if (rejection === undefined) {
      this.#commands.accept(bytes, answerer, request);
      return;
    }
    this.#options.budget.countRejection(rejection);
    if (rejection === 'quarantined') this.#rejectQuarantined(bytes, answerer, request);
    else answerer.refused(request, REJECTIONS[rejection]);
  }

  /** Proposes the shard's own settings command. It counts against the budget but is not rejected under load. */
  propose(command: Uint8Array, answerer: Responder): void {
    this.#options.budget.charge(this.shard, command.length);
    this.#commands.add(command, answerer, 0, command.length);
  }

  /** Proposes a split. Commands that are still loading may be for the new shard, so they must not follow it in the log. */
  proposeSplit(command: Uint8Array, answerer: Responder): void {
    this.#commands.rejectLoading();
    // The child would not see a quarantine decision about an earlier entry.
    this.#commands.barrier = command;
    this.propose(command, answerer);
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
      const entry = log.getEntry(this.#applied + 1);
      if (!this.#apply(entry)) break;
      this.#applied = entry.index;
      this.#appliedTerm = entry.term;
      if (this.spans.isEnd(entry.index))
        this.spans.endSpan(entry.index, this.#options.machine.takeEffectsChecksum());
    }
    if (this.isStopped) return false;
    log.reportApplied(this.#applied);
    if (this.#commands.barrier !== undefined && this.#applied > from) this.#options.schedule();
    if (this.#applied === last && last < log.committed) this.#options.schedule();
    this.#checkLeading();
    this.#reads.serve(this.#applied);
    return this.#applied > from;
  }

  /** Resolves to an applied index that covers all writes acknowledged so far. */
  readIndex(): Promise<number> {
    const isRefused = this.isStopped || !this.#isLeading;
    const read = isRefused ? undefined : this.#reads.join(this.log);
    if (read === undefined) return Promise.reject(this.#unavailableError());
    this.#options.schedule();
    return read;
  }

  /** Called once the effects of the current event loop iteration have been collected. Later reads need a new round. */
  closeRound(): void {
    this.#reads.close();
  }

  // ---- ShardLogEvents

  onRead(context: number, index: number | undefined): void {
    if (index === undefined) this.#reads.reject(context, this.#unavailableError());
    else {
      this.#reads.setIndex(context, index);
      this.#reads.serve(this.#applied);
    }
  }

  onLeadershipChange(leaderTerm: number): void {
    this.#leaderTerm = leaderTerm;
    if (leaderTerm !== 0) return;
    this.#commands.onLeadershipLost();
    this.#reads.rejectAll(this.#unavailableError());
    this.#setLeading(false);
  }

  // ---- internals

  #checkAdmission(bytes: Uint8Array): RejectionKind | undefined {
    if (this.isStopped) return 'stopped';
    if (!this.isServing) return this.log.isFollowing ? 'notLeader' : this.#noLeaderReason;
    if (bytes.length > COMMAND_BYTES_MAX) return 'tooLarge';
    if (!this.#options.owner.owns(commandKey(bytes))) return 'moved';
    const { quarantine, stamps, budget } = this.#options;
    const isOrdinary = quarantine.isEmpty && commandKind(bytes) !== COMMAND_KIND.quarantine;
    const rejection = isOrdinary ? undefined : checkQuarantine(quarantine, bytes, stamps.last);
    return rejection ?? budget.tryAcquire(this.shard, bytes);
  }

  #rejectQuarantined(bytes: Uint8Array, answerer: Responder, request: number): void {
    const { needs, machine, quarantine } = this.#options;
    const header = Uint8Array.from(bytes.subarray(0, COMMAND_HEADER_BYTES));
    const key = commandKey(header);
    needs.loadConversation(key, () => {
      if (this.isStopped) return answerer.refused(request, REJECTIONS.stopped);
      const isHidden = isStranger(quarantine, header, machine.view(key));
      answerer.refused(request, REJECTIONS[isHidden ? 'unknownConversation' : 'quarantined']);
    });
  }

  /**
   * Checks whether the state needed by an entry from another leader or the WAL is in memory. If not, loads it, along
   * with the state for the entries that follow. The shard resumes applying entries once this entry's state has loaded.
   */
  #canApply(entry: ShardLogEntry): boolean {
    const { needs } = this.#options;
    if (needs.canApply(entry.payload)) {
      this.#pin(entry);
      return true;
    }
    this.#isLoading = true;
    needs.loadToApply(entry.payload, (error) => {
      this.#isLoading = false;
      if (error !== undefined) return this.#onLoadError(entry.index, error);
      this.#pin(entry);
      this.#options.schedule();
    });
    needs.prefetch(this.#commandsAfter(entry.index));
    return false;
  }

  /**
   * Pins the entry's state once it is loaded. Otherwise, a store under memory pressure would evict the state and have
   * to reload it before applying the entry.
   */
  #pin({ index, payload }: ShardLogEntry): void {
    if (this.#pinned === index) return;
    this.#pinned = index;
    this.#options.needs.pin(payload);
  }

  *#commandsAfter(index: number): Iterable<Uint8Array> {
    const { log } = this;
    const last = Math.min(log.committed, index + LOOK_AHEAD_MAX);
    for (let next = index + 1; next <= last; next++) {
      const { kind, payload } = log.getEntry(next);
      if (kind === 'command') yield payload;
    }
  }

  /** Returns false if the entry has to wait or has stopped the shard. */
  #apply(entry: ShardLogEntry): boolean {
    const { index, term, kind, payload } = entry;
    const { quarantine, findDecision, owner, prepareSplit } = this.#options;
    const isOurs = this.#commands.isNext(index, term);
    /** The command that an exception is attributed to. */
    let running: KeptCommand | undefined;
    try {
      if (kind === 'claim') owner.claim(term);
      if (kind !== 'command') return true;
      const decision = findDecision?.(index);
      this.log.isApplyBlocked = decision === 'pending';
      if (decision === 'pending') return false;
      const control = decodeQuarantine(payload);
      if (control !== undefined) {
        if (control.action === QUARANTINE_ACTION.retry && decision === undefined)
          running = quarantine.findTarget(control);
        return running === undefined
          ? this.#applyControl(entry, control, decision)
          : this.#retry(entry, running, control.timeMs);
      }
      if ((decision !== undefined || quarantine.size > 0) && this.#keep(entry, decision))
        return true;
      running = entry;
      if (!isOurs && !this.#canApply(entry)) return false;
      if (commandKind(payload) === COMMAND_KIND.split && !prepareSplit(entry)) return false;
      this.#applyCommand(entry);
      return true;
    } catch (thrown) {
      this.#options.log.error('failed to apply a log entry', {
        shard: this.shard,
        index,
        ...(running && describeCommand(running.payload)),
        cause: String(thrown),
      });
      const command = running !== undefined && hasSubject(running.payload) ? running : undefined;
      const unacknowledgedTerm = isOurs && this.#published < index ? term : 0;
      this.#stop(index, { index, command, unacknowledgedTerm });
      return false;
    }
  }

  /** Keeps the command instead of applying it. Returns false if its conversation or account is not quarantined. */
  #keep(entry: ShardLogEntry, decision: Decision | undefined): boolean {
    const { quarantine, needs, effects } = this.#options;
    const { index, term, payload } = entry;
    if (!hasSubject(payload)) return false;
    if (quarantine.get(commandKey(payload)) === undefined) {
      if (decision === undefined) return false;
      this.#beginQuarantine(decision, entry);
    }
    quarantine.keep(entry);
    if (this.#commands.isNext(index, term)) needs.unpin(payload);
    effects.applyUnchanged(index, payload, this.#commands.takeResponse(index, term));
    return true;
  }

  #retry(entry: ShardLogEntry, kept: KeptCommand, releaseMs: number): boolean {
    const retried = { ...entry, payload: kept.payload };
    if (!this.#canApply(retried)) return false;
    this.#applyCommand(retried, releaseMs);
    this.#options.quarantine.remove(kept);
    return true;
  }

  /** Applies a quarantine entry that runs no command. `decision` is set for a retry that has thrown. */
  #applyControl(
    { index, term, payload }: ShardLogEntry,
    control: QuarantineCommand,
    decision: Decision | undefined,
  ): boolean {
    const { quarantine, effects, getEpochStart, log } = this.#options;
    if (control.action !== QUARANTINE_ACTION.decide) {
      const target = quarantine.findTarget(control);
      if (target !== undefined && decision !== undefined) this.#beginQuarantine(decision, target);
      else if (target !== undefined) quarantine.discard(target, control.timeMs);
    } else if (!quarantine.isKept(control) && index > getEpochStart()) {
      log.warn('this replica applied an entry that was then quarantined: rebuilding its state', {
        shard: this.shard,
        index: control.failedIndex,
      });
      this.#stop(index, { index, command: undefined, unacknowledgedTerm: 0 });
      return false;
    }
    effects.applyUnchanged(index, payload, this.#commands.takeResponse(index, term));
    return true;
  }

  #beginQuarantine(decision: Decision, { index, payload }: KeptCommand): void {
    const { quarantine, log } = this.#options;
    quarantine.begin(decision);
    // Until the decision, a replica that did not throw has other checksums.
    this.spans.start(quarantine.lastDecisionIndex);
    log.error('a command is quarantined: run parley quarantine list', {
      shard: this.shard,
      index,
      ...describeCommand(payload),
    });
  }

  #applyCommand({ index, term, payload }: ShardLogEntry, releaseMs?: number): void {
    const { machine, accounts, effects, needs, stamps } = this.#options;
    const kind = commandKind(payload);
    stamps.observe(releaseMs ?? readU53(toDataView(payload), 8));
    // Take the pending response only after the state machine has applied the entry. If applying throws, `#stop`
    // responds.
    if (isAccountCommand(kind)) {
      const user = commandKey(payload);
      const applied = accounts.apply(index, payload);
      this.#published = index;
      if (applied.is !== 'none') this.spans.addAccountChange(applied.accountSequence);
      needs.unpinAccount(user);
      effects.applyAccount(index, user, applied);
      const due = this.#commands.takeResponse(index, term);
      if (due !== undefined) effects.respondToAccount(index, user, applied, due);
      return;
    }
    if (kind === COMMAND_KIND.consumed || kind === COMMAND_KIND.split) {
      effects.applyConsumed(index, payload);
      const due = this.#commands.takeResponse(index, term);
      if (due !== undefined)
        effects.respondToAccount(index, commandKey(payload), { is: 'none' }, due);
      return;
    }
    const applied = machine.apply(index, detachRows(payload), releaseMs);
    this.#published = index;
    effects.applyConversation(index, payload, applied, this.#commands.takeResponse(index, term));
    if (kind === COMMAND_KIND.shardSettings) effects.applySettings();
  }

  /**
   * Called when the stored state is being replaced. After this call, the shard stops applying entries, serving requests
   * and flushing.
   */
  retire(): void {
    this.#fault = undefined;
    this.#hasFailed = false;
    this.isHalted = false;
    if (this.isStopped) return;
    this.#stoppedAt = Math.max(this.#applied, 1);
    this.#commands.stop();
    this.#reads.rejectAll(this.#unavailableError());
  }

  /** A storage error says nothing about the command, so it is never quarantined. */
  #onLoadError(index: number, cause: unknown): void {
    if (this.isStopped) return;
    this.#options.log.error('shard stopped', { shard: this.shard, index, cause: String(cause) });
    this.isHalted = true;
    this.#stop(index, undefined);
  }

  #stop(index: number, fault: ApplyFault | undefined): void {
    this.#stoppedAt = index;
    this.#hasFailed = true;
    this.#fault = fault;
    this.log.isApplyBlocked = true;
    this.#commands.stop();
    this.#reads.rejectAll(this.#unavailableError());
    this.#setLeading(false);
    this.#options.stopped(this.shard);
  }

  get #noLeaderReason(): RejectionKind {
    return this.log.isEngineAway === true ? 'engineAway' : 'starting';
  }

  #checkLeading(): void {
    if (!this.#isLeading && this.#leaderTerm !== 0 && this.log.isReady) this.#setLeading(true);
  }

  #setLeading(isLeading: boolean): void {
    if (this.#isLeading === isLeading) return;
    this.#isLeading = isLeading;
    if (isLeading) this.#leadingSince = this.log.committed;
    this.#options.effects.isPlanning = isLeading;
    this.#options.onLeaderChange(this.shard, isLeading);
  }

  #unavailableError(): ParleyError {
    return toRejectionError(this.isStopped ? 'stopped' : 'notLeader', { shard: this.shard });
  }
}
