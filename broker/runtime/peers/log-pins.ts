/**
 * Keeps the on-disk log that a replica needs after a state transfer. Without a pin, a busy shard could trim the log past
 * the transferred state before the replica caught up, and the replica would need one transfer after another.
 */
import type { Clock } from '../../../core/clock.ts';
import type { ReplicaId } from '../../../core/ids.ts';
import type { Flusher } from '../flush/flusher.ts';
import type { ShardUnit } from '../shard/shard-unit.ts';
import { TRANSFER_MS_MAX } from './state-sender.ts';

export interface LogPinsOptions {
  readonly flusher: Flusher;
  readonly clock: Clock;
  readonly isDiskLow: () => boolean;
}

interface LogPin {
  readonly unit: ShardUnit;
  readonly to: ReplicaId;
  /** The log after this index is kept. */
  index: number;
  /** When the transfer completed and when the replica last made progress. Both are Infinity during the transfer. */
  sentMs: number;
  progressMs: number;
}

/** A replica that makes no progress for this long loses its pin. */
const STALLED_MS = 60_000;

export class LogPins {
  readonly #options: LogPinsOptions;
  /** At most one pin per replica and shard. */
  readonly #pins = new Map<string, LogPin>();

  constructor(options: LogPinsOptions) {
    this.#options = options;
  }

  /** Called before the state is read. */
  add(unit: ShardUnit, to: ReplicaId): void {
    const pin = { unit, to, index: unit.flushedIndex, sentMs: Infinity, progressMs: Infinity };
    this.#pins.set(getKey(unit, to), pin);
    this.#publish();
  }

  /** Called when the transfer ends. `index` is the last entry in the state, or undefined if the replica did not take it. */
  onSent(unit: ShardUnit, to: ReplicaId, index: number | undefined): void {
    const key = getKey(unit, to);
    const nowMs = this.#options.clock.monotonicMs();
    if (index === undefined) this.#pins.delete(key);
    else this.#pins.set(key, { unit, to, index, sentMs: nowMs, progressMs: nowMs });
    this.#publish();
  }

  /** Whether the replica has taken the state but has not reported its new log position yet. */
  isAwaitingPosition(unit: ShardUnit, to: ReplicaId): boolean {
    const pin = this.#pins.get(getKey(unit, to));
    const match = unit.log.status.followers.find(({ id }) => id === to)?.match ?? Infinity;
    return pin !== undefined && pin.sentMs !== Infinity && match < pin.index;
  }

  /** Advances the pins as the replicas catch up, and releases the pins that are no longer useful. Call once per second. */
  check(): void {
    if (this.#pins.size === 0) return;
    const nowMs = this.#options.clock.monotonicMs();
    for (const [key, pin] of this.#pins) {
      if (pin.sentMs === Infinity) continue;
      const follower = pin.unit.log.status.followers.find(({ id }) => id === pin.to);
      if (follower !== undefined && follower.match > pin.index) {
        pin.index = follower.match;
        pin.progressMs = nowMs;
      }
      const isDone =
        follower === undefined || (follower.state === 'replicate' && follower.match >= pin.index);
      const isExpired = nowMs - pin.progressMs > STALLED_MS || nowMs - pin.sentMs > TRANSFER_MS_MAX;
      if (isDone || isExpired) this.#pins.delete(key);
    }
    this.#publish();
  }

  /** A pin must not fill the disk, so none applies while space is low. */
  #publish(): void {
    const { flusher, isDiskLow } = this.#options;
    const floors = new Map<number, number>();
    for (const { unit, index } of isDiskLow() ? [] : this.#pins.values()) {
      const { shard } = unit.shard;
      floors.set(shard, Math.min(index, floors.get(shard) ?? Infinity));
    }
    flusher.keepLogAfter(floors);
  }
}

function getKey({ shard }: ShardUnit, to: ReplicaId): string {
  return `${to} ${shard.shard}`;
}
