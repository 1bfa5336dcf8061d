/**
 * A feed that polls the engine and backs off while no records arrive. Records written by this process are delivered on
 * acknowledgment without being read back, so a shard's owner waits for only one commit.
 */
import type { Feed, FeedListener, StoredRecord } from './contract.ts';
import type { LogDriver, ReadResult } from './log-driver.ts';

const PAUSE_MS_MIN = 50;
const PAUSE_MS_MAX = 200;
/** A read this large suggests that more records are waiting, so the next read starts immediately. */
export const LAG_THRESHOLD = { records: 256, bytes: 131_072 } as const;

/** `follow` creates a new cursor, which invalidates any read in flight. */
interface Cursor {
  after: number;
}

interface PollingFeedOptions {
  readonly listener: FeedListener;
  readonly read: LogDriver['read'];
  readonly onClosed: () => void;
}

export class PollingFeed implements Feed {
  readonly #options: PollingFeedOptions;
  readonly #cursors = new Map<number, Cursor>();
  #timer: NodeJS.Timeout | undefined;
  #pauseMs = PAUSE_MS_MIN;
  #isReading = false;
  #isUrgent = false;
  #isFailing = false;
  #isClosed = false;

  constructor(options: PollingFeedOptions) {
    this.#options = options;
  }

  follow(shard: number, after: number): void {
    if (this.#isClosed) return;
    this.#cursors.set(shard, { after });
    this.#readNow();
  }

  unfollow(shard: number): void {
    this.#cursors.delete(shard);
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.#cursors.clear();
    clearTimeout(this.#timer);
    this.#options.onClosed();
    return Promise.resolve();
  }

  /** Delivers a record only if it directly follows the cursor. Any later position might skip over other records. */
  onAcknowledged(records: readonly StoredRecord[]): void {
    const shown: StoredRecord[] = [];
    for (const record of records) {
      const cursor = this.#cursors.get(record.shard);
      if (cursor === undefined || record.position <= cursor.after) continue;
      if (record.position > cursor.after + 1) {
        this.#readNow();
        continue;
      }
      cursor.after = record.position;
      shown.push({ ...record, bytes: Buffer.from(record.bytes) });
    }
    if (shown.length > 0) this.#options.listener.onRecords(shown);
  }

  #readNow(): void {
    if (this.#isUrgent) return;
    this.#isUrgent = true;
    if (!this.#isReading) this.#scheduleRead(0);
  }

  #scheduleRead(delayMs: number): void {
    clearTimeout(this.#timer);
    // An exception from a listener is a bug in our code, so it is left uncaught.
    if (!this.#isClosed) this.#timer = setTimeout(() => void this.#read(), delayMs);
  }

  async #read(): Promise<void> {
    this.#isUrgent = false;
    // A feed that is not following any shards has nothing to miss, and would never detect that the engine has
    // recovered.
    if (this.#cursors.size === 0) return this.#reportError(undefined);
    this.#isReading = true;
    const requested = new Map(this.#cursors);
    const from = [...requested].map(([shard, { after }]) => ({ shard, after }));
    let found: ReadResult | undefined;
    let error: unknown;
    try {
      found = await this.#options.read(from);
    } catch (cause) {
      error = cause;
    }
    if (this.#isClosed) return;
    this.#reportError(error);
    const shown = found === undefined ? 0 : this.#deliver(found.records, requested);
    for (const { shard, after } of from)
      if (found?.trimmed.includes(shard) === true) this.#reportTrimmed({ shard, after }, requested);
    this.#isReading = false;
    this.#pauseMs = shown > 0 ? PAUSE_MS_MIN : Math.min(2 * this.#pauseMs, PAUSE_MS_MAX);
    const isDue = found !== undefined && (this.#isUrgent || isBehind(found.records));
    this.#scheduleRead(isDue ? 0 : this.#pauseMs);
  }

  #reportError(error: unknown): void {
    if (this.#isFailing === (error !== undefined)) return;
    this.#isFailing = error !== undefined;
    this.#options.listener.onError(error);
  }

  #deliver(records: readonly StoredRecord[], requested: ReadonlyMap<number, Cursor>): number {
    const shown = records.filter(({ shard, position }) => {
      const cursor = this.#cursors.get(shard);
      if (cursor === undefined || cursor !== requested.get(shard) || position <= cursor.after)
        return false;
      cursor.after = position;
      return true;
    });
    if (shown.length > 0) this.#options.listener.onRecords(shown);
    return shown.length;
  }

  /** If acknowledgments have advanced the cursor since the query, it may already be past the trimmed records. */
  #reportTrimmed(
    from: { shard: number; after: number },
    requested: ReadonlyMap<number, Cursor>,
  ): void {
    const cursor = this.#cursors.get(from.shard);
    if (cursor !== requested.get(from.shard) || cursor?.after !== from.after) return;
    this.#cursors.delete(from.shard);
    this.#options.listener.trimmed(from.shard);
  }
}

function isBehind(records: readonly StoredRecord[]): boolean {
  return (
    records.length >= LAG_THRESHOLD.records ||
    records.reduce((sum, { bytes }) => sum + bytes.length, 0) >= LAG_THRESHOLD.bytes
  );
}
