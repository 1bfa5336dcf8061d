/**
 * Overlays hold the changes that control rows made to earlier rows. The latest overlay for each changed row is stored
 * under its own key (docs/decisions/0001). The value is the sequence number of the change, followed by the overlay as
 * encoded by the conversation state machine. Overlays that have not been flushed yet are kept in memory.
 */
import { ByteReader, ByteWriter } from '../../../core/bytes.ts';
import { IdMap } from '../../../core/collections/id-map.ts';
import type { StateEntry } from '../../../storage-engine/contract.ts';
import {
  overlayKey,
  overlayRange,
  readBlockKey,
  type KeyRange,
} from '../../../storage-engine/keys.ts';

export interface StoredOverlay {
  /** The sequence number of the control row that last changed the target row. */
  readonly changeSequence: number;
  readonly value: Uint8Array;
}

export interface PendingOverlay extends StoredOverlay {
  readonly conversation: Uint8Array;
  readonly target: number;
  /** True if the change is a delete, so the stored bodies of the row and its edits must be erased. */
  readonly erased: boolean;
}

// All of a conversation's overlays are stored together, regardless of which bucket their rows are in, because readers
// query them by sequence number. Limitation: if retention drops a bucket, it must also clear the corresponding range of
// sequence numbers here.
const ANY_BUCKET = 0;

export function storedOverlayKey(conversation: Uint8Array, target: number): Uint8Array {
  return overlayKey(ANY_BUCKET, conversation, target);
}

/** Returns the key range for overlays of rows in [from, through]. */
export function storedOverlayRange(
  conversation: Uint8Array,
  from: number,
  through: number,
): KeyRange {
  return overlayRange(ANY_BUCKET, conversation, from, through + 1);
}

export function encodeStoredOverlay(overlay: StoredOverlay): Uint8Array {
  const out = new ByteWriter(8 + overlay.value.length);
  return out.u53(overlay.changeSequence).raw(overlay.value).finish();
}

export function decodeStoredOverlay(bytes: Uint8Array): StoredOverlay {
  const input = new ByteReader(bytes);
  return { changeSequence: input.u53(), value: input.rest() };
}

export function readOverlayEntry(entry: StateEntry): StoredOverlay & { readonly target: number } {
  return { target: readBlockKey(entry.key).first, ...decodeStoredOverlay(entry.value) };
}

/** A shard's overlays that are not durable yet. */
export class Overlays {
  #fresh = new IdMap<Map<number, PendingOverlay>>();
  #flushing = new IdMap<Map<number, PendingOverlay>>();

  set(overlay: PendingOverlay): void {
    let byTarget = this.#fresh.get(overlay.conversation);
    if (byTarget === undefined) {
      byTarget = new Map();
      this.#fresh.set(overlay.conversation, byTarget);
    }
    const before = byTarget.get(overlay.target);
    // An unflushed delete must still erase the bodies, even if a later change replaces its overlay.
    const erased = overlay.erased || before?.erased === true;
    byTarget.set(overlay.target, { ...overlay, erased });
  }

  get(conversation: Uint8Array, target: number): PendingOverlay | undefined {
    return (
      this.#fresh.get(conversation)?.get(target) ?? this.#flushing.get(conversation)?.get(target)
    );
  }

  /**
   * Yields the conversation's overlays that may not have reached the state store yet. Only the latest overlay is
   * returned for each row.
   */
  *iterate(conversation: Uint8Array): Generator<PendingOverlay, void, undefined> {
    const fresh = this.#fresh.get(conversation);
    if (fresh !== undefined) yield* fresh.values();
    for (const overlay of this.#flushing.get(conversation)?.values() ?? [])
      if (fresh?.has(overlay.target) !== true) yield overlay;
  }

  /** Discards the pending overlays for trimmed rows so that they are never written. */
  drop(conversation: Uint8Array, from: number, through: number): void {
    const fresh = this.#fresh.get(conversation);
    for (const target of fresh?.keys() ?? [])
      if (target >= from && target <= through) fresh?.delete(target);
  }

  /** Returns the overlays for the next flush. They are still served from memory until `onFlushed` is called. */
  cut(): PendingOverlay[] {
    this.#flushing = this.#fresh;
    this.#fresh = new IdMap();
    return [...this.#flushing.values()].flatMap((byTarget) => [...byTarget.values()]);
  }

  onFlushed(): void {
    this.#flushing = new IdMap();
  }
}
