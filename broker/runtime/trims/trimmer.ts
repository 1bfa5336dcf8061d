/**
 * Removes expired messages from the shards that this node leads. Messages with their own expiry are removed within
 * seconds, per-conversation retention is enforced hourly, and the operator's retention settings are enforced daily. The
 * trimmer only proposes trims, which all replicas apply identically. A rejected or lost trim is proposed again in the
 * next round.
 */
import type { Clock, Timer, Timers } from '../../../core/clock.ts';
import { NO_ID, COMMAND_KIND } from '../../../core/commands/command.ts';
import { encodeCommand } from '../../../core/commands/command-codec.ts';
import { hex } from '../../../core/bytes.ts';
import type { Tasks } from '../../../core/concurrency/tasks.ts';
import type { StateStore } from '../../../storage-engine/contract.ts';
import { keyAfter, readDueKey, type KeyRange } from '../../../storage-engine/keys.ts';
import type { StampClock } from '../log/stamp-clock.ts';
import type { LocalShards } from '../shard/local-shards.ts';
import type { ShardUnit } from '../shard/shard-unit.ts';
import type { StoreLimits } from '../store-options.ts';
import { isRetentionEntry, getExpiryRanges, type ExpiringMessage } from './expiry-index.ts';
import type { RetentionScanner, Trim } from './retention-scanner.ts';

const ROUND_MS = 10_000;
const OWN_EVERY_MS: number = 60 * 60 * 1000;
const OLD_EVERY_MS: number = 24 * OWN_EVERY_MS;
/** The first scan is delayed because the store is busy at startup. */
const OLD_AFTER_START_MS = 60_000;
/** The maximum number of trims in flight. */
const AT_ONCE = 256;

interface TrimmerDependencies {
  readonly local: LocalShards;
  readonly state: StateStore;
  readonly old: RetentionScanner;
  readonly limits: Pick<StoreLimits, 'awaitsHolds'>;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly tasks: Tasks;
  readonly stamps: StampClock;
}

export class Trimmer {
  readonly #deps: TrimmerDependencies;
  #timer: Timer | undefined;
  #isRunning = false;
  #isStopped = false;
  #nextShardScanMs: number;
  #nextRetentionMs: number;

  constructor(deps: TrimmerDependencies) {
    this.#deps = deps;
    this.#nextShardScanMs = deps.clock.monotonicMs() + OLD_AFTER_START_MS;
    this.#nextRetentionMs = this.#nextShardScanMs;
  }

  start(): void {
    this.#timer = this.#deps.timers.every(ROUND_MS, () => this.#startRound());
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #startRound(): void {
    if (this.#isRunning || this.#deps.limits.awaitsHolds === true) return;
    this.#isRunning = true;
    try {
      this.#deps.tasks.run('store.trim', async () => {
        try {
          await this.#runRound();
        } finally {
          this.#isRunning = false;
        }
      });
    } catch {
      // Too many tasks are running, so try again in the next round.
      this.#isRunning = false;
    }
  }

  async #runRound(): Promise<void> {
    const { local, old, clock, stamps } = this.#deps;
    const { units } = local;
    const leaderStarts = new Map(
      units.filter((unit) => this.#canContinue(unit)).map((unit) => [unit, unit.shard.ledSince]),
    );
    for (const unit of units)
      if (this.#canContinue(unit)) await this.#trimExpired(unit, stamps.now());
    if (!stamps.isConfirmed) return;
    const scansShards = old.isAsked && clock.monotonicMs() >= this.#nextShardScanMs;
    if (!scansShards && clock.monotonicMs() < this.#nextRetentionMs) return;
    this.#nextRetentionMs = clock.monotonicMs() + OWN_EVERY_MS;
    for (const unit of units) await this.#trimByRetention(unit, stamps.now());
    if (scansShards && stamps.isConfirmed) {
      this.#nextShardScanMs = clock.monotonicMs() + OLD_EVERY_MS;
      for (const unit of units) await this.#trimShard(unit);
    } else if (old.isAsked) return;
    for (const [unit, ledSince] of leaderStarts)
      if (this.#canContinue(unit) && unit.shard.ledSince === ledSince) unit.isTrimmed = true;
  }

  async #trimShard(unit: ShardUnit): Promise<void> {
    const { old, stamps } = this.#deps;
    for await (const trims of old.scanShard(unit, stamps.now())) {
      if (!this.#canContinue(unit)) return;
      await this.#propose(unit, trims);
    }
  }

  #canContinue(unit: ShardUnit): boolean {
    return !this.#isStopped && unit.shard.isServing;
  }

  async #trimExpired(unit: ShardUnit, nowMs: number): Promise<void> {
    const isDue = (message: ExpiringMessage): boolean =>
      !isRetentionEntry(message) && message.dueMs < nowMs;
    const { messages } = getExpiryRanges(unit.shard.shard, nowMs);
    for await (const due of this.#scanIndex(unit, messages, isDue))
      await this.#trimMessages(unit, due);
  }

  /** Trims the messages that are past their conversation's own retention period. */
  async #trimByRetention(unit: ShardUnit, nowMs: number): Promise<void> {
    const { own } = getExpiryRanges(unit.shard.shard, nowMs);
    for await (const conversations of this.#scanIndex(unit, own, isRetentionEntry))
      for (const { conversation } of conversations)
        for await (const trims of this.#deps.old.scanConversation(conversation, nowMs)) {
          if (!this.#canContinue(unit)) return;
          await this.#propose(unit, trims);
        }
  }

  /** Yields unflushed messages first. Skips stored messages that have since been deleted. */
  async *#scanIndex(
    unit: ShardUnit,
    { gte, lt }: KeyRange,
    isWanted: (message: ExpiringMessage) => boolean,
  ): AsyncGenerator<readonly ExpiringMessage[]> {
    const pending = unit.due.getPending();
    const fresh = [...pending.values()].filter(({ isDue, message }) => isDue && isWanted(message));
    for (let at = 0; at < fresh.length; at += AT_ONCE)
      yield fresh.slice(at, at + AT_ONCE).map(({ message }) => message);
    for (let from = gte; this.#canContinue(unit);) {
      const entries = await this.#deps.state.range({ gte: from, lt, limit: AT_ONCE });
      yield entries.filter(({ key }) => !pending.has(hex(key))).map(({ key }) => readDueKey(key));
      const last = entries.at(-1);
      if (last === undefined || entries.length < AT_ONCE) return;
      from = keyAfter(last.key);
    }
  }

  #trimMessages(unit: ShardUnit, messages: readonly ExpiringMessage[]): Promise<void> {
    const trims = messages.map(({ conversation, sequence, dueMs }) => ({
      conversation,
      deletes: true,
      from: sequence,
      through: sequence,
      dueMs,
    }));
    return this.#propose(unit, trims);
  }

  /** Resolves once a response has been received for every trim. */
  async #propose({ shard }: ShardUnit, trims: readonly Trim[]): Promise<void> {
    const answered = trims.map(({ conversation: key, ...trim }) => {
      const kind = COMMAND_KIND.trim;
      const command = encodeCommand({ kind, timeMs: 0, key, caller: NO_ID, ...trim });
      return new Promise<void>((done) =>
        shard.receive(command, { onCommit: () => done(), refused: () => done() }, 0),
      );
    });
    await Promise.all(answered);
  }
}
