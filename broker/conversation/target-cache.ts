/**
 * Caches the target rows of control rows (the earlier rows that they modify) for as long as they are needed. A row is
 * cached if it was loaded for an in-flight command, if it was appended while such a command was waiting for an earlier
 * send from the same outbox, or if it has changes that are not yet durable. The cached copy is newer than the stored
 * one, so loading a row never overwrites it.
 */
import { EMPTY } from '../../core/bytes.ts';
import { invariant } from '../../core/invariant.ts';
import type { TargetRow } from './contract.ts';

/**
 * The maximum number of idle targets to cache. A target is idle if it is unchanged and no command needs it. The oldest
 * are evicted first.
 */
const IDLE_TARGETS_MAX = 4096;
const IDLE_BYTES_MAX: number = 16 * 1024 * 1024;
/** The fraction of these limits that outlasts a flush. Every shard has a cache, and a burst must not leave them all full. */
const FLUSHED_USAGE_MAX = 1 / 16;

interface Target {
  readonly row: Uint8Array;
  overlay: Uint8Array;
  isChanged: boolean;
  isTaken: boolean;
}

interface ConversationTargets {
  readonly rows: Map<number, Target>;
  /** The number of in-flight control rows in this conversation. */
  pins: number;
}

export class TargetCache {
  readonly #conversations: Map<number, ConversationTargets> = new Map();
  #count = 0;
  #bytes = 0;
  #changed: [resident: number, target: Target][] = [];
  #taken: [resident: number, target: Target][] = [];

  has(resident: number, sequence: number): boolean {
    return this.get(resident, sequence) !== undefined;
  }

  get(resident: number, sequence: number): Readonly<Target> | undefined {
    return this.#conversations.get(resident)?.rows.get(sequence);
  }

  load(resident: number, target: TargetRow): void {
    if (this.has(resident, target.sequence)) return;
    this.#add(resident, target.sequence, target.row, target.overlay);
  }

  /** Caches a newly appended row if an in-flight control row might target it. */
  retain(resident: number, sequence: number, row: Uint8Array): void {
    if (this.#conversations.size === 0) return;
    const targeted = this.#conversations.get(resident);
    if (targeted === undefined || targeted.pins === 0) return;
    this.#add(resident, sequence, row, EMPTY);
  }

  setOverlay(resident: number, sequence: number, overlay: Uint8Array): void {
    const target = this.#conversations.get(resident)?.rows.get(sequence);
    invariant(target !== undefined, 'targets.resident', { sequence });
    this.#bytes += overlay.length - target.overlay.length;
    target.overlay = overlay;
    if (target.isChanged) return;
    target.isChanged = true;
    this.#changed.push([resident, target]);
  }

  isPinned(resident: number): boolean {
    return (this.#conversations.get(resident)?.pins ?? 0) > 0;
  }

  pin(resident: number): void {
    this.#getOrCreate(resident).pins += 1;
  }

  unpin(resident: number): void {
    const targeted = this.#conversations.get(resident);
    if (targeted === undefined || targeted.pins === 0) return;
    targeted.pins -= 1;
    if (targeted.rows.size === 0 && targeted.pins === 0) this.#conversations.delete(resident);
    else if (targeted.pins === 0 && this.#usage > 1) this.#dropIdle(0.5);
  }

  /** Returns true if the conversation's rows are not needed by any command and all changes to them are durable. */
  isEvictable(resident: number): boolean {
    const targeted = this.#conversations.get(resident);
    if (targeted === undefined) return true;
    if (targeted.pins > 0) return false;
    for (const target of targeted.rows.values())
      if (target.isChanged || target.isTaken) return false;
    return true;
  }

  evict(resident: number): void {
    for (const target of this.#conversations.get(resident)?.rows.values() ?? [])
      this.#release(target);
    this.#conversations.delete(resident);
  }

  /**
   * Marks all changed overlays as included in the flush that is being built. The flush itself reads the overlays from
   * the effects of their log entries.
   */
  takeChanged(): void {
    for (const entry of this.#changed) {
      const target = entry[1];
      target.isChanged = false;
      if (!target.isTaken) this.#taken.push(entry);
      target.isTaken = true;
    }
    this.#changed = [];
  }

  onFlushed(): void {
    for (const [, target] of this.#taken) target.isTaken = false;
    this.#taken = [];
    this.#dropIdle(FLUSHED_USAGE_MAX);
  }

  #add(resident: number, sequence: number, row: Uint8Array, overlay: Uint8Array): void {
    this.#getOrCreate(resident).rows.set(sequence, {
      // A view would keep its whole chunk or block alive.
      row: new Uint8Array(row),
      overlay,
      isChanged: false,
      isTaken: false,
    });
    this.#count += 1;
    this.#bytes += row.length + overlay.length;
  }

  #release({ row, overlay }: Target): void {
    this.#count -= 1;
    this.#bytes -= row.length + overlay.length;
  }

  /** The fraction of the nearer limit that is in use. */
  get #usage(): number {
    return Math.max(this.#count / IDLE_TARGETS_MAX, this.#bytes / IDLE_BYTES_MAX);
  }

  #getOrCreate(resident: number): ConversationTargets {
    let targeted = this.#conversations.get(resident);
    if (targeted === undefined) {
      targeted = { rows: new Map(), pins: 0 };
      this.#conversations.set(resident, targeted);
    }
    return targeted;
  }

  #dropIdle(usageMax: number): void {
    for (const [resident, { rows, pins }] of this.#conversations) {
      if (this.#usage <= usageMax) return;
      if (pins > 0) continue;
      // A conversation with an active thread always has a changed target, which must not keep the others in memory.
      for (const [sequence, target] of rows) {
        if (target.isChanged || target.isTaken) continue;
        this.#release(target);
        rows.delete(sequence);
      }
      if (rows.size === 0) this.#conversations.delete(resident);
    }
  }
}
