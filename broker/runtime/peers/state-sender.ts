/**
 * Sends a shard's state to a replica that needs entries that are no longer in the log. It reads from a view of the state
 * store, so flushes continue. Unacknowledged parts stay in memory. When the receiver falls silent, the sender probes it
 * and resends the parts that it reports as missing.
 */
import { EMPTY } from '../../../core/bytes.ts';
import type { Clock, Timer, Timers } from '../../../core/clock.ts';
import type { ReplicaId } from '../../../core/ids.ts';
import { ParleyError } from '../../../core/errors.ts';
import { STATE_FLAG } from '../../../core/wire/record-flags.ts';
import type { StateEntry, StateView } from '../../../storage-engine/contract.ts';
import { shardKey } from '../../../storage-engine/keys.ts';
import { SHARD_PART } from '../flush/shard-meta.ts';
import { scanEntries } from './shard-content.ts';
import { encodeEntries } from './state-parts.ts';

interface StateRecord {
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

interface StateSenderOptions {
  readonly shard: number;
  readonly transfer: number;
  /** True if every entry that the receiver has ever acknowledged is included in the state or in the log that follows it. */
  readonly isSettled: boolean;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly send: (record: StateRecord) => void;
}

/** The payload of a receiver's responses. A 0.7.0 sender probes only a receiver that sends it. */
export const CAN_RESUME: Uint8Array = Uint8Array.of(1);
/** How long both ends keep a transfer while they are disconnected. */
export const RESUME_MS: number = 5 * 60_000;
/** A view keeps deleted data on disk, so its lifetime is limited. At the full rate, this is enough for over 600 GiB. */
export const TRANSFER_MS_MAX: number = 4 * 3_600_000;

const PART_BYTES = 1024 * 1024;
/** The maximum number of parts in flight. */
const WINDOW = 8;
/** The transfer rate limit, which leaves most of the disk and network bandwidth for user messages. */
const BYTES_PER_MS: number = (48 * 1024 * 1024) / 1000;
/** How long to wait for a receiver that cannot resume. */
const SILENCE_MS = 30_000;
const PROBE_MS = 1000;
/** How long `begin` may take to arrive. */
const BEGIN_MS = 5000;

export class StateSender {
  readonly #options: StateSenderOptions;
  /** The number of records sent after `begin`. The last one is `end`. */
  #sent = 0;
  #written = -1;
  /** The last records sent, which the receiver has not acknowledged yet. */
  #inFlight: StateRecord[] = [];
  #isEnded = false;
  /** True once the receiver has responded, and therefore knows the transfer. */
  #isResumable = false;
  /** Allows one retransmission per probe interval, even if the responses to several probes arrive together. */
  #mayResend = false;
  #startedMs = Infinity;
  #heardMs: number;
  #wake: (() => void) | undefined;
  bytes = 0;

  constructor(options: StateSenderOptions) {
    this.#options = options;
    this.#heardMs = options.clock.monotonicMs();
  }

  /** The time since the receiver last responded. */
  get silentMs(): number {
    return this.#options.clock.monotonicMs() - this.#heardMs;
  }

  /**
   * `applied` is the shard's applied entry in the view, and `shards` its modulus. Resolves to false if the receiver did not need the state.
   * Rejects if either end gives up.
   */
  async run(view: StateView, applied: Uint8Array, shards: number): Promise<boolean> {
    const { shard, clock, isSettled } = this.#options;
    this.#startedMs = clock.monotonicMs();
    this.#heardMs = this.#startedMs;
    this.#send(STATE_FLAG.begin, Number(isSettled), applied);
    await this.#waitUntil(() => this.#written >= 0);
    if (this.#written === Infinity) return false;
    // The first probe shows the receiver that this sender can resume.
    this.#probe();
    const gte = shardKey(shard, SHARD_PART.couriers);
    let waiting: StateEntry[] = await view.range({
      gte,
      lt: shardKey(shard, SHARD_PART.couriers + 1),
    });
    let bytes = 0;
    for await (const entries of scanEntries(view, { shard, shards }))
      for (const entry of entries) {
        waiting.push(entry);
        bytes += entry.key.length + entry.value.length;
        // A single read may return more than fits in one Link frame.
        if (bytes < PART_BYTES) continue;
        await this.#sendPart(waiting);
        waiting = [];
        bytes = 0;
      }
    if (waiting.length > 0) await this.#sendPart(waiting);
    this.#inFlight.push(this.#send(STATE_FLAG.end, this.#sent++, applied));
    await this.#waitUntil(() => this.#written >= this.#sent);
    return this.#written !== Infinity;
  }

  /** Handles a response from the receiver. */
  receive({ flags, position }: StateRecord): void {
    this.#heardMs = this.#options.clock.monotonicMs();
    this.#isResumable = true;
    if (flags === STATE_FLAG.ended) this.#isEnded = true;
    else if (flags === STATE_FLAG.known) this.#written = Infinity;
    else if (flags === STATE_FLAG.written) this.#written = Math.max(this.#written, position);
    else if (this.#mayResend) {
      this.#mayResend = false;
      for (const record of this.#getSentAfter(position)) this.#options.send(record);
    }
    this.#inFlight = this.#getSentAfter(this.#written);
    this.#wake?.();
  }

  /**
   * Called when the receiver requests this shard's state again. If it has never responded, `begin` or its response was
   * lost in a disconnect. Only a transfer that has begun can resume, so this one must make way for a new one.
   */
  onRequestRepeated(): void {
    const waitedMs = this.#options.clock.monotonicMs() - this.#startedMs;
    if (this.#written < 0 && waitedMs > BEGIN_MS) this.end();
  }

  /** Cancels the transfer. */
  end(): void {
    if (!this.#isEnded && this.#isResumable) this.#send(STATE_FLAG.ended, 0);
    this.#isEnded = true;
    this.#wake?.();
  }

  #getSentAfter(number: number): StateRecord[] {
    return this.#inFlight.slice(Math.max(0, this.#inFlight.length - (this.#sent - number)));
  }

  async #sendPart(entries: readonly StateEntry[]): Promise<void> {
    await this.#waitUntil(() => this.#sent - this.#written < WINDOW && !this.#isEnded);
    const payload = encodeEntries(entries);
    this.bytes += payload.length;
    this.#inFlight.push(this.#send(STATE_FLAG.part, ++this.#sent, payload));
    const { timers } = this.#options;
    await new Promise<void>((done) => timers.after(payload.length / BYTES_PER_MS, done));
  }

  #probe(): void {
    this.#mayResend = true;
    if (this.#isResumable) this.#send(STATE_FLAG.probe, this.#sent);
  }

  #send(flags: number, position: number, payload: Uint8Array = EMPTY): StateRecord {
    const { shard, transfer } = this.#options;
    const record = { shard, transfer, flags, position, payload };
    this.#options.send(record);
    return record;
  }

  async #waitUntil(isSo: () => boolean): Promise<void> {
    const { timers, clock, shard } = this.#options;
    const fail = (why: string): never => {
      this.end();
      throw new ParleyError('SHARD_UNAVAILABLE', why, { shard });
    };
    for (;;) {
      if (clock.monotonicMs() - this.#startedMs > TRANSFER_MS_MAX)
        fail('the transfer took more than four hours: check the network and the disks');
      if (isSo()) return;
      if (this.#isEnded) fail('the transfer was canceled');
      if (this.silentMs >= (this.#isResumable ? RESUME_MS : SILENCE_MS))
        fail('the other replica is not responding');
      let timer: Timer | undefined;
      await new Promise<void>((done) => {
        this.#wake = done;
        timer = timers.after(PROBE_MS, () => {
          this.#probe();
          done();
        });
      });
      timer?.cancel();
    }
  }
}
