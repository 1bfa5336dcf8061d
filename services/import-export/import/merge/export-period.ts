/**
 * The period for which an export has every message of a conversation. No format states it, so it derives from the times
 * of the entries. The names of Slack's daily files are not used, because a limit can cut a day and their zone is unknown.
 */
export class ExportPeriod {
  /** Each conversation has its own start, because it can have its own retention period. */
  readonly #startsUs = new Map<string, number>();
  readonly #skipped = new Map<string, Set<number>>();
  #endUs = 0;

  /** The time of the newest entry in any conversation. */
  get endUs(): number {
    return this.#endUs;
  }

  /** Returns Infinity if the conversation has no entries. */
  getStartUs(conversation: string): number {
    return this.#startsUs.get(conversation) ?? Infinity;
  }

  /** An entry that `outlivesRetention`, such as a pinned message, proves nothing about the messages after it. */
  add(conversation: string, timeUs: number, outlivesRetention: boolean): void {
    this.#endUs = Math.max(this.#endUs, timeUs);
    if (!outlivesRetention && timeUs < this.getStartUs(conversation))
      this.#startsUs.set(conversation, timeUs);
  }

  /** Adds an entry that the import does not store, such as a join notice or an empty post. */
  addSkipped(conversation: string, timeUs: number): void {
    this.add(conversation, timeUs, false);
    this.#skipped.set(conversation, (this.#skipped.get(conversation) ?? new Set()).add(timeUs));
  }

  getSkipped(conversation: string): ReadonlySet<number> {
    return this.#skipped.get(conversation) ?? new Set();
  }
}
