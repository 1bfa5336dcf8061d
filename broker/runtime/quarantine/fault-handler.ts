/**
 * Returns a replica to service after `apply` has thrown (docs/decisions/0079-quarantine.md). Each check derives its next
 * step from the log and the current leader, so a crash or a leader change needs no special handling.
 */
import type { Timer } from '../../../core/clock.ts';
import { encodeCommand } from '../../../core/commands/command-codec.ts';
import {
  COMMAND_KIND,
  commandKey,
  commandKind,
  NO_ID,
  QUARANTINE_ACTION,
  type QuarantineCommand,
} from '../../../core/commands/command.ts';
import type { ReplicaId } from '../../../core/ids.ts';
import { RECORD } from '../../../core/wire/record.ts';
import { isQuorum } from '../../consensus/quorum.ts';
import type { StampClock } from '../log/stamp-clock.ts';
import type { InboundTransfers } from '../peers/inbound-transfers.ts';
import { isHealthy } from '../peers/leaders.ts';
import type { PeerLinks } from '../peers/peer-links.ts';
import type { ShardReloader } from '../shard/shard-reloader.ts';
import type { ShardUnit } from '../shard/shard-unit.ts';
import type { ApplyFault } from '../shard/shard.ts';
import type { StoreOptions } from '../store-options.ts';
import { decodeQuarantine, listDecisions, type Decision } from './decisions.ts';

interface FaultHandlerOptions
  extends Pick<StoreOptions, 'replica' | 'clock' | 'timers' | 'log' | 'limits'> {
  readonly units: readonly ShardUnit[];
  readonly links: PeerLinks;
  readonly arrivals: InboundTransfers;
  readonly reloader: ShardReloader;
  readonly stamps: StampClock;
  readonly schedule: () => void;
}

/** A failed replica's progress in one term. */
interface Attempt {
  readonly term: number;
  /** The entry at which each follower has failed, and when it last reported that. */
  readonly reports: Map<ReplicaId, { readonly index: number; readonly atMs: number }>;
  handOverMs: number;
  replayMs?: number;
  requestStateMs: number;
  isReporting: boolean;
  /** True while the leader is serving and the only way to catch up is to take its state. */
  needsState: boolean;
}

const CHECK_MS = 50;
/** How long a failed leader waits for its followers to fail too. */
const REPORT_WAIT_MS = 1000;
const REPORT_VALID_MS = 3000;
const REQUEST_STATE_MS = 500;

export class FaultHandler {
  readonly #options: FaultHandlerOptions;
  readonly #attempts = new WeakMap<ShardUnit, Attempt>();
  readonly #replaying = new WeakSet<ShardUnit>();
  #timer: Timer | undefined;
  #isStopped = false;
  #handOvers = 0;

  constructor(options: FaultHandlerOptions) {
    this.#options = options;
  }

  /** Checks the failed replicas until none is left. */
  wake(): void {
    if (this.#isStopped) return;
    const { timers, units, schedule } = this.#options;
    this.#timer ??= timers.after(CHECK_MS, () => {
      this.#timer = undefined;
      for (const unit of units) {
        const { fault } = unit.shard;
        if (fault === undefined || this.#replaying.has(unit)) continue;
        this.#check(unit, fault);
        this.wake();
      }
      schedule();
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /** Handles a follower's fault report. Returns true if the follower should take this replica's state. */
  onReport(shard: number, peer: ReplicaId, payload: Uint8Array): boolean {
    const unit = this.#options.units[shard];
    const report = decodeQuarantine(payload);
    if (unit === undefined || report === undefined) return false;
    const index = report.failedIndex;
    if (unit.shard.fault !== undefined)
      this.#getAttempt(unit).reports.set(peer, { index, atMs: this.#nowMs });
    return unit.shard.isServing && unit.shard.applied >= index && !unit.quarantine.isKept(report);
  }

  /** Whether the replica must drop the entries of this term, so that the leader's state can cover its whole log. */
  isLogPaused(unit: ShardUnit, term: number): boolean {
    const attempt = this.#attempts.get(unit);
    return attempt?.needsState === true && attempt.term === term && unit.log.lastTerm === term;
  }

  #check(unit: ShardUnit, fault: ApplyFault): void {
    const { log } = unit;
    const missed = listMissedDecisions(unit, fault);
    const committed = missed.filter(({ decisionIndex }) => decisionIndex <= log.committed);
    const isStale = committed.some(({ failedIndex }) => failedIndex <= unit.flushedIndex);
    if (committed.length > 0 && !isStale) this.#replay(unit);
    else if (log.leaderTerm === 0) this.#report(unit, isStale ? undefined : fault);
    else if (isStale)
      this.#lead(unit, { ...fault, index: 0 }, 'the stored state contains a quarantined command');
    else if (missed.length === 0) this.#lead(unit, fault, this.#findObstacle(unit, fault));
  }

  #replay(unit: ShardUnit): void {
    const { arrivals, reloader, limits } = this.#options;
    const attempt = this.#getAttempt(unit);
    // Followers learn from the next heartbeat that the decision is committed.
    const hasFollowers = unit.log.status.followers.length > 0;
    attempt.replayMs ??=
      this.#nowMs + (hasFollowers ? (limits.heartbeatTicks + 1) * limits.tickMs : 0);
    if (this.#nowMs < attempt.replayMs) return;
    this.#replaying.add(unit);
    void arrivals.enqueue(() => reloader.replay(unit));
  }

  /** `fault` is undefined if no decision can help this replica. */
  #report(unit: ShardUnit, fault: ApplyFault | undefined): void {
    const { links, replica, arrivals } = this.#options;
    const { leader, shard } = unit.log;
    const attempt = this.#getAttempt(unit);
    unit.shard.isHalted = false;
    if (leader === 0 || leader === replica || attempt.isReporting) return;
    attempt.isReporting = true;
    const header = { kind: RECORD.peerCommand, shard, handle: replica };
    links.request(leader, { header, payload: encodeCommand(toDecision(fault)) }, (needsState) => {
      attempt.isReporting = false;
      attempt.needsState = needsState;
      if (!needsState || unit.shard.fault === undefined || this.#nowMs < attempt.requestStateMs)
        return;
      attempt.requestStateMs = this.#nowMs + REQUEST_STATE_MS;
      arrivals.requestState(shard, leader);
    });
  }

  #lead(unit: ShardUnit, fault: ApplyFault, obstacle: string | undefined): void {
    const { shard, log } = unit;
    const { status } = log;
    const attempt = this.#getAttempt(unit);
    const hasFailed = (id: ReplicaId): boolean => {
      const { index = Infinity, atMs = 0 } = attempt.reports.get(id) ?? {};
      return id === status.id || (index <= fault.index && this.#nowMs - atMs < REPORT_VALID_MS);
    };
    const isShared = isQuorum(status.configuration, hasFailed);
    if (isShared && obstacle === undefined) return this.#decide(unit, fault);
    if (this.#nowMs < attempt.handOverMs && !log.isAlone) return;
    attempt.handOverMs = this.#nowMs + REPORT_WAIT_MS;
    const heirs = status.followers.filter((one) => isHealthy(one, status) && !hasFailed(one.id));
    const heir = heirs[this.#handOvers++ % heirs.length];
    if (heir !== undefined) log.transferLeader(heir.id);
    else if (obstacle === undefined) this.#decide(unit, fault);
    else if (!shard.isHalted) {
      shard.isHalted = true;
      this.#options.log.error('shard stopped', {
        shard: shard.shard,
        index: shard.applied + 1,
        cause: obstacle,
      });
    }
  }

  /** If the log rejects the decision, a later check proposes it again. */
  #decide({ shard, log }: ShardUnit, fault: ApplyFault): void {
    shard.isHalted = false;
    const mayBeAcknowledged = fault.unacknowledgedTerm !== log.leaderTerm;
    const timeMs = this.#options.stamps.now();
    log.append([encodeCommand({ ...toDecision(fault), timeMs, mayBeAcknowledged })]);
  }

  /** Returns the reason why the entry cannot be quarantined, if there is one. */
  #findObstacle(unit: ShardUnit, { index, command }: ApplyFault): string | undefined {
    const { log, quarantine, courier } = unit;
    if (command === undefined) return 'the entry applies to the whole shard';
    if (command.index === index && quarantine.isFull) return 'too many commands are quarantined';
    const isSplitAhead = log
      .listEntries(Math.max(index, courier.epochStart))
      .some(
        ({ kind, payload }) => kind === 'command' && commandKind(payload) === COMMAND_KIND.split,
      );
    return isSplitAhead ? 'a split follows the entry' : undefined;
  }

  #getAttempt(unit: ShardUnit): Attempt {
    const { term } = unit.log.status;
    const known = this.#attempts.get(unit);
    if (known?.term === term) return known;
    const attempt: Attempt = {
      term,
      reports: new Map(),
      handOverMs: this.#nowMs + REPORT_WAIT_MS,
      requestStateMs: 0,
      isReporting: false,
      needsState: false,
    };
    this.#attempts.set(unit, attempt);
    return attempt;
  }

  get #nowMs(): number {
    return this.#options.clock.monotonicMs();
  }
}

/** Returns the decisions in the log that name an entry which this replica has run. */
function listMissedDecisions(
  { log, quarantine, courier }: ShardUnit,
  { index, command }: ApplyFault,
): Decision[] {
  return listDecisions(log.listEntries(Math.max(index, courier.epochStart))).filter((decision) =>
    decision.failedIndex === index
      ? command !== undefined
      : decision.failedIndex < index && !quarantine.isKept(decision),
  );
}

/** A follower's report is the decision that it needs. */
function toDecision(fault: ApplyFault | undefined): QuarantineCommand {
  const command = fault?.command;
  return {
    kind: COMMAND_KIND.quarantine,
    timeMs: 0,
    key: command === undefined ? NO_ID : commandKey(command.payload),
    caller: NO_ID,
    action: QUARANTINE_ACTION.decide,
    failedIndex: fault?.index ?? 0,
    commandIndex: command?.index ?? 0,
    mayBeAcknowledged: true,
  };
}
