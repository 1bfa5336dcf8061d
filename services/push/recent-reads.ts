/**
 * How far people have read lately. A notification is taken back only once the ledger says that the push service has
 * it, and somebody may read the message before that: this is where the late answer finds the read.
 *
 * LIMIT: a worker knows the reads of its own shards. Where another one tries a notification again, and the message is
 * read during that try, it stays until the conversation changes.
 */
import type { Delivery, ReadThrough } from './push-tables.ts';

/** At least so many are kept, and twice as many at most: some seconds of a worker that is full. */
export const READS_KEPT = 10_000;

export class RecentReads {
  #newer = new Map<string, number>();
  #older = new Map<string, number>();

  add(reads: readonly ReadThrough[]): void {
    for (const read of reads) {
      if (this.#newer.size >= READS_KEPT)
        [this.#older, this.#newer] = [this.#newer, new Map<string, number>()];
      this.#newer.set(keyOf(read), read.through);
    }
  }

  /** The reads that have passed the messages of these deliveries. */
  passing(deliveries: readonly Delivery[]): readonly ReadThrough[] {
    return deliveries.flatMap(({ kind, user, conversation, sequence }) => {
      const key = keyOf({ user, conversation });
      const through = this.#newer.get(key) ?? this.#older.get(key) ?? 0;
      return kind === 'message' && through >= sequence ? [{ user, conversation, through }] : [];
    });
  }

  clear(): void {
    this.#newer.clear();
    this.#older.clear();
  }
}

function keyOf({ user, conversation }: Omit<ReadThrough, 'through'>): string {
  return `${user} ${conversation}`;
}
