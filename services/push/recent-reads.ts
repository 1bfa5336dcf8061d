/**
 * Tracks recent read markers. A notification is retracted only after the ledger records that the push service accepted
 * it, but the user may read the message before then. When the push service's response arrives late, its handler looks
 * up the read marker here.
 *
 * LIMIT: a worker only knows the read markers of its own shards. If another worker retries a notification and the
 * message is read during that attempt, the notification remains until the conversation changes.
 */
import type { Delivery, ReadPosition } from './push-tables.ts';

/** Between this many and twice this many reads are retained, which covers a few seconds on a fully loaded worker. */
export const READS_RETAINED = 10_000;

export class RecentReads {
  #newer = new Map<string, number>();
  #older = new Map<string, number>();

  add(reads: readonly ReadPosition[]): void {
    for (const read of reads) {
      if (this.#newer.size >= READS_RETAINED)
        [this.#older, this.#newer] = [this.#newer, new Map<string, number>()];
      this.#newer.set(toKey(read), read.through);
    }
  }

  /** Returns the reads that cover the messages of these deliveries. */
  findCovering(deliveries: readonly Delivery[]): readonly ReadPosition[] {
    return deliveries.flatMap(({ kind, user, conversation, sequence }) => {
      const key = toKey({ user, conversation });
      const through = this.#newer.get(key) ?? this.#older.get(key) ?? 0;
      return kind === 'message' && through >= sequence ? [{ user, conversation, through }] : [];
    });
  }

  clear(): void {
    this.#newer.clear();
    this.#older.clear();
  }
}

function toKey({ user, conversation }: Omit<ReadPosition, 'through'>): string {
  return `${user} ${conversation}`;
}
