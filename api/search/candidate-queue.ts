/** A priority queue of the messages that a search has read. Adding a part does not touch the messages of other parts. */
import { comparePositions, type SearchPosition } from '../routines/search-parts.ts';

interface Run<T> {
  newest: T;
  /** Sorted oldest first. */
  readonly rest: T[];
}

export class CandidateQueue<T extends SearchPosition> {
  /** A binary heap with the newest run at its root. */
  readonly #runs: Run<T>[] = [];

  get newest(): T | undefined {
    return this.#runs[0]?.newest;
  }

  add(messages: readonly T[]): void {
    const rest = messages.toSorted(comparePositions);
    const newest = rest.pop();
    if (newest === undefined) return;
    const runs = this.#runs;
    const run = { newest, rest };
    let at = runs.length;
    for (; at > 0; at = (at - 1) >> 1) {
      const parent = runs[(at - 1) >> 1] as Run<T>;
      if (!isNewer(run, parent)) break;
      runs[at] = parent;
    }
    runs[at] = run;
  }

  removeNewest(): void {
    const runs = this.#runs;
    const next = runs[0]?.rest.pop();
    const run = next === undefined ? runs.pop() : runs[0];
    if (run === undefined || runs.length === 0) return;
    if (next !== undefined) run.newest = next;
    let at = 0;
    for (let child = 1; child < runs.length; at = child, child = 2 * at + 1) {
      if (child + 1 < runs.length && isNewer(runs[child + 1] as Run<T>, runs[child] as Run<T>))
        child++;
      const newer = runs[child] as Run<T>;
      if (!isNewer(newer, run)) break;
      runs[at] = newer;
    }
    runs[at] = run;
  }

  /** Empties the queue, and returns its messages in no particular order. */
  removeAll(): T[] {
    return this.#runs.splice(0).flatMap(({ newest, rest }) => [...rest, newest]);
  }
}

function isNewer(a: Run<SearchPosition>, b: Run<SearchPosition>): boolean {
  return comparePositions(a.newest, b.newest) > 0;
}
