/**
 * Sends a shard's state to a replica that needs entries that are no longer in the log. The shard is not flushed during
 * the transfer, so the multi-step read sees a consistent snapshot. Entries applied in the meantime stay in memory.
 */
import type { Clock, Timer, Timers } from '../../../core/clock.ts';
import type { ReplicaId } from '../../../core/ids.ts';
import { ParleyError } from '../../../core/errors.ts';
import { invariant } from '../../../core/invariant.ts';
import { STATE_FLAG } from '../../../core/record-flags.ts';
import type { StateEntry, StateStore } from '../../../storage-engine/contract.ts';
import { shardKey } from '../../../storage-engine/keys.ts';
import { SHARD_PART } from '../flush/shard-meta.ts';
import { scanEntries } from './shard-content.ts';
import { encodeEntries } from './state-parts.ts';

export interface StateRecord {
  readonly shard: number;
  readonly transfer: number;
  readonly flags: number;
  readonly position: number;
  readonly payload: Uint8Array;
}

/** A record and its destination or source replica. */
export interface PeerStateRecord extends StateRecord {
  readonly peer: ReplicaId;
}

export interface StateSenderOptions {
  readonly shard: number;
  readonly shards: number;
  readonly transfer: number;
  /** True if every entry that the receiver has ever acknowledged is included in the state or in the log that follows it. */
  readonly isSettled: boolean;
  readonly state: StateStore;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly send: (record: StateRecord) => void;
}

const PART_BYTES = 1024 * 1024;
/** The maximum number of parts in flight. */
const WINDOW = 8;
/** The transfer rate limit, which leaves most of the disk and network bandwidth for user messages. */
const BYTES_PER_MS: number = (48 * 1024 * 1024) / 1000;
const SILENCE_MS = 30_000;
const NOTHING = new Uint8Array(0);

export class StateSender {
  readonly #options: StateSenderOptions;
  #sent = 0;
  #written = -1;
  #isEnded = false;
  #wake: (() => void) | undefined;
  bytes = 0;

  constructor(options: StateSenderOptions) {
    this.#options = options;
  }

  /**
   * The shard must already be flushed, and its stored state must not change until this method completes. Rejects if the
   * receiver gives up.
   */
  async run(): Promise<void> {
    const { state, shard, shards, clock, isSettled } = this.#options;
    const applied = await state.get(shardKey(shard, SHARD_PART.applied));
    invariant(applied !== undefined, 'state-sender.shard-was-flushed', { shard });
    const startedMs = clock.monotonicMs();
    this.#send(STATE_FLAG.begin, Number(isSettled), applied);
    await this.#waitUntil(() => this.#written >= 0);
    if (this.#written === Infinity) return;
    const couriersKey = shardKey(shard, SHARD_PART.couriers);
    const couriers = await state.get(couriersKey);
    let waiting: StateEntry[] =
      couriers === undefined ? [] : [{ key: couriersKey, value: couriers }];
    let bytes = 0;
    for await (const entries of scanEntries(state, { shard, shards }))
      for (const entry of entries) {
        waiting.push(entry);
        bytes += entry.key.length + entry.value.length;
        // A single read may return more than fits in one Link frame.
        if (bytes < PART_BYTES) continue;
        await this.#sendPart(waiting, startedMs);
        waiting = [];
        bytes = 0;
      }
    if (waiting.length > 0) await this.#sendPart(waiting, startedMs);
    this.#send(STATE_FLAG.end, this.#sent, applied);
    await this.#waitUntil(() => this.#written > this.#sent);
  }

  /**
   * Called when the receiver has written all parts up to `through`. If `through` is one more than the number of parts,
   * the receiver has the complete state.
   */
  acknowledge(through: number): void {
    this.#written = Math.max(this.#written, through);
    this.#wake?.();
  }

  /** Called when the receiver already has the complete state. */
  acknowledgeAll(): void {
    this.acknowledge(Infinity);
  }

  /** Called when the receiver cancels the transfer or is unreachable. */
  end(): void {
    this.#isEnded = true;
    this.#wake?.();
  }

  async #sendPart(entries: readonly StateEntry[], startedMs: number): Promise<void> {
    await this.#waitUntil(() => this.#sent - this.#written < WINDOW);
    const payload = encodeEntries(entries);
    this.#sent++;
    this.bytes += payload.length;
    this.#send(STATE_FLAG.part, this.#sent, payload);
    const { clock, timers } = this.#options;
    const earlyMs = startedMs + this.bytes / BYTES_PER_MS - clock.monotonicMs();
    if (earlyMs > 0) await new Promise<void>((done) => timers.after(earlyMs, done));
  }

  #send(flags: number, position: number, payload: Uint8Array = NOTHING): void {
    const { shard, transfer } = this.#options;
    this.#options.send({ shard, transfer, flags, position, payload });
  }

  async #waitUntil(isSo: () => boolean): Promise<void> {
    const { timers, shard } = this.#options;
    while (!isSo()) {
      if (this.#isEnded)
        throw new ParleyError('SHARD_UNAVAILABLE', 'the other replica is not accepting state', {
          shard,
        });
      let timer: Timer | undefined;
      await new Promise<void>((done) => {
        this.#wake = done;
        timer = timers.after(SILENCE_MS, () => this.end());
      });
      timer?.cancel();
    }
  }
}
