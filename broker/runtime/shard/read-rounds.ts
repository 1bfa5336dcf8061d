/**
 * Handles a shard's reads that must observe all previously acknowledged writes. Reads requested in the same event loop
 * iteration are batched into one round, and the log returns a read index for the round. The reads are served once that
 * index has been applied.
 */
import { TransientMap } from '../../../core/collections/transient-map.ts';
import type { ShardLog } from '../log/shard-log.ts';

interface PendingRead {
  readonly resolve: (index: number) => void;
  readonly reject: (error: Error) => void;
}

export class ReadRounds {
  /** The round for the current event loop iteration. New reads join this round. */
  #open: PendingRead[] | undefined;
  /** Rounds still waiting for their index from the log, keyed by context. */
  readonly #requested = new TransientMap<number, PendingRead[]>();
  #waiting: { readonly index: number; readonly reads: PendingRead[] }[] = [];
  #contexts = 0;

  /** Resolves to the applied index to read at. Returns undefined if the log is not accepting reads. */
  join(log: ShardLog): Promise<number> | undefined {
    if (this.#open === undefined) {
      const context = ++this.#contexts;
      if (!log.readIndex(context)) return undefined;
      this.#open = [];
      this.#requested.set(context, this.#open);
    }
    const reads = this.#open;
    return new Promise((resolve, reject) => {
      reads.push({ resolve, reject });
    });
  }

  /** Called once the log has picked up the current round. Later reads start a new round. */
  close(): void {
    this.#open = undefined;
  }

  /** Called when the log returns the index for a round. */
  setIndex(context: number, index: number): void {
    const reads = this.#requested.get(context);
    if (reads === undefined) return;
    this.#requested.delete(context);
    this.#waiting.push({ index, reads });
  }

  reject(context: number, error: Error): void {
    for (const { reject } of this.#requested.get(context) ?? []) reject(error);
    this.#requested.delete(context);
  }

  rejectAll(error: Error): void {
    const rounds = [...this.#requested.values(), ...this.#waiting.map(({ reads }) => reads)];
    this.#open = undefined;
    this.#requested.clear();
    this.#waiting = [];
    for (const { reject } of rounds.flat()) reject(error);
  }

  /** Serves the reads whose index has been applied. */
  serve(applied: number): void {
    if (this.#waiting.length === 0) return;
    this.#waiting = this.#waiting.filter(({ index, reads }) => {
      if (index > applied) return true;
      for (const { resolve } of reads) resolve(applied);
      return false;
    });
  }
}
