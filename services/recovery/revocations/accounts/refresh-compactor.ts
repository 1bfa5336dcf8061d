/** Drops the logged refreshes that others supersede, so that memory grows with the sessions and not with the time. */
import type { Revocation } from '../contract.ts';
import { REFRESHED } from './queued-changes.ts';

type Refresh = readonly [sessionId: string, count: number, generation: number | null];

interface Found {
  readonly entryId: string;
  readonly refresh: Refresh;
}

/** A kept refresh stays in its entry, whose ID and time decide whether the database lacks it. */
export class RefreshCompactor {
  readonly #undoneIds: ReadonlySet<string>;
  readonly #byCount = new Map<string, Found>();
  readonly #byGeneration = new Map<string, Found>();

  /** An undone entry is never applied, so it supersedes nothing. */
  constructor(undoneIds: ReadonlySet<string>) {
    this.#undoneIds = undoneIds;
  }

  /** Returns the entry without its refreshes. */
  take(entry: Revocation): Revocation {
    if (entry.kind !== REFRESHED || entry.isUndone) return entry;
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- `logQueuedChanges` writes this shape
    const refreshes = entry.detail['sessions'] as readonly Refresh[];
    for (const refresh of this.#undoneIds.has(entry.id) ? [] : refreshes) {
      const [sessionId, count, generation] = refresh;
      const found = { entryId: entry.id, refresh };
      if (count >= (this.#byCount.get(sessionId)?.refresh[1] ?? 0))
        this.#byCount.set(sessionId, found);
      if (generation !== null && generation >= (this.#byGeneration.get(sessionId)?.refresh[2] ?? 0))
        this.#byGeneration.set(sessionId, found);
    }
    return { ...entry, detail: { sessions: [] } };
  }

  /** Puts each session's highest count and key generation back into the entries that `take` returned. */
  refill(entries: readonly Revocation[]): Revocation[] {
    const kept = new Set([...this.#byCount.values(), ...this.#byGeneration.values()]);
    const byEntry = Map.groupBy(kept, ({ entryId }) => entryId);
    return entries.map((entry) => {
      const sessions = byEntry.get(entry.id)?.map(({ refresh }) => refresh);
      return sessions === undefined ? entry : { ...entry, detail: { sessions } };
    });
  }
}
