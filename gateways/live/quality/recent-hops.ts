/**
 * Traces recent messages at this gateway, to help diagnose delays. Because a record is written for every message, the
 * trace is a ring buffer backed by a single allocation. Slow hops go into a separate ring, so that they are retained
 * for longer.
 */
import { sameBytes } from '../../../core/bytes.ts';
import { NO_ID } from '../../../core/commands/command.ts';
import { ID_BYTES } from '../../../core/ids.ts';

const HOP_KINDS = ['committed', 'arrived', 'acknowledged'] as const;
export type HopKind = (typeof HOP_KINDS)[number];

export interface Hop {
  /**
   * `committed`: a send from this gateway was stored in the log. `arrived`: the row reached this gateway for delivery
   * to local users. `acknowledged`: a device has received the row.
   */
  readonly kind: HopKind;
  /** For an acknowledgment, the highest sequence number acknowledged. */
  readonly sequence: number;
  /** Wall clock time. */
  readonly timeMs: number;
  /** For `committed`, the time since the send arrived. For `arrived`, the time since the row's log timestamp. */
  readonly tookMs: number;
  /**
   * For `committed`, the number of times the send was submitted to the log. For `arrived`, the number of connections
   * that the row was written to.
   */
  readonly count: number;
  /** The user and device that sent the acknowledgment. All zeros for other kinds of hop. */
  readonly user: Uint8Array;
  readonly device: Uint8Array;
}

interface HopRecord extends Hop {
  readonly conversation: Uint8Array;
}

const RECENT_MAX = 32_768;
const LATE_MAX = 4096;
const LATE_MS = 1000;
/** Layout: kind and count, sequence number, time, duration, then the IDs. */
const RECORD_BYTES = 80;
const NUMBERS = RECORD_BYTES / 8;
const AT = { conversation: 32, user: 48, device: 64 } as const;

export class RecentHops {
  readonly #recent = new Ring(RECENT_MAX);
  readonly #late = new Ring(LATE_MAX);

  add(note: HopRecord): void {
    this.#recent.add(note);
    if (note.tookMs >= LATE_MS) this.#late.add(note);
  }

  /** Returns the hops in arrival order. For each device, only the first acknowledgment of the message is included. */
  find(conversation: Uint8Array, sequence: number): readonly Hop[] {
    const found = new Map<string, Hop>();
    for (const hop of [
      ...this.#late.find(conversation, sequence),
      ...this.#recent.find(conversation, sequence),
    ]) {
      const key = hop.kind === 'acknowledged' ? hop.device.join() : `${hop.kind} ${hop.timeMs}`;
      if (!found.has(key)) found.set(key, hop);
    }
    return [...found.values()].toSorted((a, b) => a.timeMs - b.timeMs);
  }

  /**
   * Returns the time since which the trace has no missing hops. `startMs` is the earliest time that a hop could have
   * been recorded.
   */
  completeSinceMs(startMs: number): number {
    return Math.max(startMs, this.#recent.oldestMs);
  }
}

class Ring {
  readonly #size: number;
  /** Memory pages are not allocated until they are first written to. */
  readonly #buffer: ArrayBuffer;
  readonly #numbers: Float64Array;
  readonly #bytes: Uint8Array;
  #written = 0;

  constructor(size: number) {
    this.#size = size;
    this.#buffer = new ArrayBuffer(size * RECORD_BYTES);
    this.#numbers = new Float64Array(this.#buffer);
    this.#bytes = new Uint8Array(this.#buffer);
  }

  /** 0 if nothing has been overwritten yet. */
  get oldestMs(): number {
    if (this.#written <= this.#size) return 0;
    return this.#numbers[(this.#written % this.#size) * NUMBERS + 2] ?? 0;
  }

  add({ kind, conversation, sequence, timeMs, tookMs, count, user, device }: HopRecord): void {
    const slot = this.#written++ % this.#size;
    const at = slot * NUMBERS;
    const numbers = this.#numbers;
    numbers[at] = HOP_KINDS.indexOf(kind) + HOP_KINDS.length * count;
    numbers[at + 1] = sequence;
    numbers[at + 2] = timeMs;
    numbers[at + 3] = tookMs;
    copyId(conversation, this.#bytes, slot * RECORD_BYTES + AT.conversation);
    if (kind !== 'acknowledged') return;
    copyId(user, this.#bytes, slot * RECORD_BYTES + AT.user);
    copyId(device, this.#bytes, slot * RECORD_BYTES + AT.device);
  }

  find(conversation: Uint8Array, sequence: number): readonly Hop[] {
    const found: Hop[] = [];
    const first = Math.max(0, this.#written - this.#size);
    for (let i = first; i < this.#written; i++) {
      const slot = i % this.#size;
      const at = slot * NUMBERS;
      const noted = this.#numbers[at + 1] ?? 0;
      if (noted < sequence) continue;
      const kind = HOP_KINDS[(this.#numbers[at] ?? 0) % HOP_KINDS.length] ?? 'arrived';
      if (noted > sequence && kind !== 'acknowledged') continue;
      if (!sameBytes(this.#readId(slot, AT.conversation), conversation)) continue;
      const isByDevice = kind === 'acknowledged';
      found.push({
        kind,
        sequence: noted,
        timeMs: this.#numbers[at + 2] ?? 0,
        tookMs: this.#numbers[at + 3] ?? 0,
        count: Math.floor((this.#numbers[at] ?? 0) / HOP_KINDS.length),
        user: isByDevice ? this.#readId(slot, AT.user).slice() : NO_ID,
        device: isByDevice ? this.#readId(slot, AT.device).slice() : NO_ID,
      });
    }
    return found;
  }

  #readId(slot: number, place: number): Uint8Array {
    const at = slot * RECORD_BYTES + place;
    return this.#bytes.subarray(at, at + ID_BYTES);
  }
}

/** Faster than `set` for such a small copy. */
function copyId(id: Uint8Array, to: Uint8Array, at: number): void {
  for (let i = 0; i < ID_BYTES; i++) to[at + i] = id[i] ?? 0;
}
