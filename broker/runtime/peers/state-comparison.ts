/**
 * Checks that all of a shard's replicas produce the same effects from the same entries. Each replica sends its
 * checksums to the others once per second. A replica that finds a mismatch reports it and replies with its own
 * checksums. If a majority of replicas agree with each other but not with this replica, this replica is faulty, so it
 * gives up leadership and refetches its state. Without such a majority, there is no way to identify the faulty replica,
 * so the mismatch is only reported.
 */
import type { ReplicaId } from '../../../core/ids.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import { SPANS_FLAG } from '../../../core/wire/record-flags.ts';
import { type AppliedSpan, decodeSpans, encodeSpans } from '../shard/applied-spans.ts';
import type { LocalShards } from '../shard/local-shards.ts';
import type { ShardUnit } from '../shard/shard-unit.ts';

/**
 * Increment this whenever the effects of entries or the checksum inputs change. Checksums are compared only between
 * replicas with the same version.
 */
const EFFECTS_VERSION = 1;
const REPORT_SPANS_MAX = 64;
/** The maximum number of mismatched spans remembered per shard. */
const DIFFERENT_MAX = 64;

/** A store's checksum report for a shard's log spans. */
export interface SpansRecord {
  readonly shard: number;
  readonly peer: ReplicaId;
  /** A combination of SPANS_FLAG values. */
  readonly flags: number;
  readonly version: number;
  readonly payload: Uint8Array;
}

interface StateComparisonOptions {
  readonly replica: ReplicaId;
  readonly units: readonly ShardUnit[];
  readonly local: LocalShards;
  readonly log: Logger;
  readonly send: (record: SpansRecord) => void;
  /** Transfers leadership to another replica, if this replica is the leader. */
  readonly handOver: (unit: ShardUnit) => void;
  /** Refetches the shard's state because the stored copy is wrong. */
  readonly refetch: (unit: ShardUnit) => void;
}

export class StateComparison {
  readonly #options: StateComparisonOptions;
  /** For each shard, the last span reported to the other replicas. */
  readonly #reported = new Map<number, number>();
  /** For each shard and span, the checksums from other replicas that differ from the local one. */
  readonly #mismatches = new Map<number, Map<number, Map<ReplicaId, number>>>();
  /** Shards whose local state is wrong. */
  readonly #diverged = new Set<ShardUnit>();
  /** The number of spans for which this replica's checksum differed from another replica's. */
  differences = 0;

  constructor(options: StateComparisonOptions) {
    this.#options = options;
  }

  check(): void {
    for (const unit of this.#diverged) this.#replace(unit);
    for (const unit of this.#options.local.units) {
      const { shard, log } = unit;
      const fresh = shard.spans.since(this.#reported.get(shard.shard) ?? 0, REPORT_SPANS_MAX);
      const last = fresh.at(-1);
      if (last === undefined || shard.isStopped) continue;
      this.#reported.set(shard.shard, last.end);
      for (const peer of log.status.configuration.voters)
        if (peer !== this.#options.replica) this.#sendSpans(unit, peer, fresh, 0);
    }
  }

  onSpans({ shard, peer, flags, version, payload }: SpansRecord): void {
    const unit = this.#options.units[shard];
    if (unit === undefined || unit.shard.isStopped || version !== EFFECTS_VERSION) return;
    const own: AppliedSpan[] = [];
    for (const { end, checksum } of decodeSpans(payload)) {
      const here = unit.shard.spans.checksumAt(end);
      if (here === undefined || here === checksum) continue;
      own.push({ end, checksum: here });
      this.#recordMismatch(unit, peer, { end, checksum });
    }
    if (own.length > 0 && flags !== SPANS_FLAG.answer)
      this.#sendSpans(unit, peer, own, SPANS_FLAG.answer);
  }

  #recordMismatch(unit: ShardUnit, peer: ReplicaId, { end, checksum }: AppliedSpan): void {
    const { shard } = unit.shard;
    const spans = this.#mismatches.get(shard) ?? new Map<number, Map<ReplicaId, number>>();
    const others = spans.get(end) ?? new Map<ReplicaId, number>();
    if (others.get(peer) === checksum) return;
    this.#mismatches.set(shard, spans.set(end, others.set(peer, checksum)));
    this.differences++;
    const { log, replica } = this.#options;
    if (spans.size === 1)
      log.error('replicas diverged after applying the same entries of a shard', {
        shard,
        through: end,
        replica,
        other: peer,
      });
    const { voters } = unit.log.status.configuration;
    const agreeing = voters.filter((id) => others.get(id) === checksum).length;
    if (2 * agreeing > voters.length && !this.#diverged.has(unit)) {
      log.error('the state of a shard is incorrect on this node: restoring it from other nodes', {
        shard,
      });
      this.#diverged.add(unit);
      this.#replace(unit);
    }
    const [oldest = end] = spans.keys();
    if (spans.size > DIFFERENT_MAX) spans.delete(oldest);
  }

  #replace(unit: ShardUnit): void {
    if (unit.shard.isStopped) {
      this.#diverged.delete(unit);
      this.#mismatches.delete(unit.shard.shard);
    } else if (unit.shard.isLeading) this.#options.handOver(unit);
    else this.#options.refetch(unit);
  }

  #sendSpans(unit: ShardUnit, peer: ReplicaId, spans: readonly AppliedSpan[], flags: number): void {
    const payload = encodeSpans(spans);
    const { shard } = unit.shard;
    this.#options.send({ shard, peer, flags, version: EFFECTS_VERSION, payload });
  }
}
