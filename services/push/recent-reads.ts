/**
 * Tracks recent read markers. A notification can only be retracted once the ledger shows that the push service accepted
 * it, but the user may read the message before then. When the push service's response finally arrives, its handler
 * looks up the read marker here.
 *
 * Limitation: a worker only knows the read markers for its own shards. If another worker retries a notification and the
 * message is read during that attempt, the notification stays on the device until the conversation next changes.
 */
import type { Delivery, ReadPosition } from './push-tables.ts';

/** We keep at least this many reads and at most twice as many, which covers a few seconds on a fully loaded worker. */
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
