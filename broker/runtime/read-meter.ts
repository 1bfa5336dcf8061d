/**
 * Estimates the store's time for one query, so that the gateway can charge it to the caller. Queries interleave on the
 * store's thread and wait for the disk, so a clock would charge a query for the work of others. The meter counts
 * the work instead.
 */

const ROW_US = 1;
/** The check of a conversation that is in memory. */
const CONVERSATION_US = 2;
const LOAD_US = 40;
const DISK_READ_US = 100;
const DISK_ENTRY_US = 10;
const LOOKUP_US = 3;
/** Rendering a changed row decodes its edit and its thread. */
const OVERLAY_BYTES_PER_US = 32;
const RESPONSE_BYTES_PER_US = 100;
/** The largest value that a result record can carry. */
const COST_US_MAX = 2 ** 32 - 1;

export class ReadMeter {
  #costUs = 0;

  get costUs(): number {
    return Math.min(Math.round(this.#costUs), COST_US_MAX);
  }

  countRows(count: number): void {
    this.#costUs += count * ROW_US;
  }

  countConversations(count: number): void {
    this.#costUs += count * CONVERSATION_US;
  }

  /** Counts a conversation or an account that had to be loaded from the state store. */
  countLoad(): void {
    this.#costUs += LOAD_US;
  }

  /** Counts one seek in the state store, and the entries that it returned. */
  countDiskRead(entries: number): void {
    this.#costUs += DISK_READ_US + entries * DISK_ENTRY_US;
  }

  /** Counts the results of key lookups that shared a request to the state store. */
  countLookups(values: readonly unknown[]): void {
    for (const value of values)
      this.#costUs += LOOKUP_US + (value === undefined ? 0 : DISK_ENTRY_US);
  }

  countOverlay(bytes: number): void {
    this.#costUs += bytes / OVERLAY_BYTES_PER_US;
  }

  countResponse(bytes: number): void {
    this.#costUs += bytes / RESPONSE_BYTES_PER_US;
  }
}
