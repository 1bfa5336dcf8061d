/** Decides who may run an export. Operators have their own slots. The workspace, guests and each application share the rest. */
import type { Clock } from '../../../core/clock.ts';
import { ParleyError } from '../../../core/errors.ts';

export interface SlotOwner {
  readonly userId: string;
  /** Identifies the workspace, the guests or an application. */
  readonly group: string;
}

interface Slot {
  readonly id: string;
  /** Undefined for an operator. */
  readonly owner: SlotOwner | undefined;
  /** How far the reader has fallen behind BYTES_PER_MS_MIN. Time that it spent waiting for the server does not count. */
  lagMs: number;
  /** The time by which the reader should request the next chunk, or undefined while the server produces one. */
  dueMs: number | undefined;
}

/** Applies to users and, separately, to operators. */
const SLOTS = 8;
const BYTES_PER_MS_MIN = 1000;
const LAG_MS_MAX = 10_000;

export class ExportSlots {
  readonly #clock: Clock;
  readonly #slots = new Map<string, Slot>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the export that must end to make room for this owner, if any. Throws OVERLOADED if there is no room. */
  findDisplaced(owner: SlotOwner | undefined): string | undefined {
    const slots = [...this.#slots.values()].filter((slot) => !slot.owner === !owner);
    const previous = owner && slots.find((slot) => slot.owner?.userId === owner.userId);
    if (previous !== undefined || slots.length < SLOTS) return previous?.id;
    const count = (of: SlotOwner | undefined): number =>
      slots.filter((slot) => slot.owner?.group === of?.group).length;
    const ownCount = count(owner);
    // The largest group loses its slowest export, or else its newest.
    const displaced = slots
      .toReversed()
      .sort((a, b) => count(b.owner) - count(a.owner) || this.#getLagMs(b) - this.#getLagMs(a))
      .find((slot) => {
        const surplus = count(slot.owner) - ownCount;
        const isRival = surplus > 0 || slot.owner?.group === owner?.group;
        return surplus > 1 || (isRival && this.#getLagMs(slot) >= LAG_MS_MAX);
      });
    if (displaced !== undefined) return displaced.id;
    throw new ParleyError(
      'OVERLOADED',
      `the limit of ${SLOTS} exports at a time is reached: try again in ${LAG_MS_MAX / 1000} seconds`,
      { limit: 'exports', max: String(SLOTS) },
      { retryAfterMs: LAG_MS_MAX },
    );
  }

  take(id: string, owner: SlotOwner | undefined): void {
    this.#slots.set(id, { id, owner, lagMs: 0, dueMs: this.#clock.monotonicMs() });
  }

  release(id: string): void {
    this.#slots.delete(id);
  }

  recordRequest(id: string): void {
    const slot = this.#slots.get(id);
    if (slot === undefined) return;
    slot.lagMs = this.#getLagMs(slot);
    slot.dueMs = undefined;
  }

  recordChunk(id: string, bytes: number): void {
    const slot = this.#slots.get(id);
    if (slot !== undefined) slot.dueMs = this.#clock.monotonicMs() + bytes / BYTES_PER_MS_MIN;
  }

  #getLagMs({ lagMs, dueMs }: Slot): number {
    return dueMs === undefined ? lagMs : Math.max(0, lagMs + this.#clock.monotonicMs() - dueMs);
  }
}
