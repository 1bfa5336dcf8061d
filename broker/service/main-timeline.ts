/** Reads pages that omit thread replies. A client cannot infer the extent of such a page from its messages. */
import { ROW_FLAG, RowView } from '../../core/commands/row.ts';
import type { CurrentRow } from '../runtime/contract.ts';
import type { ReadableConversation } from './access.ts';

/** Filters the rows of one page, which are read outward from a position. */
export class MainTimelineFilter {
  readonly #first: number;
  readonly #isVisible: (row: CurrentRow) => boolean;
  readonly #wanted: number[] = [];
  readonly #omitted: { readonly sequence: number; readonly root: number }[] = [];
  #lowest = Infinity;
  #highest = 0;

  constructor({ first }: ReadableConversation, isVisible: (row: CurrentRow) => boolean) {
    this.#first = first;
    this.#isVisible = isVisible;
  }

  /** A reply stays in the main timeline if the caller cannot read its root. */
  readonly isWanted = (current: CurrentRow): boolean => {
    const { sequence } = current;
    this.#lowest = Math.min(this.#lowest, sequence);
    this.#highest = Math.max(this.#highest, sequence);
    if (!this.#isVisible(current)) return false;
    const row = new RowView(current.row);
    const isOmitted = row.has(ROW_FLAG.threadOnly) && row.threadRoot >= this.#first;
    if (isOmitted) this.#omitted.push({ sequence, root: row.threadRoot });
    else this.#wanted.push(sequence);
    return !isOmitted;
  };

  /**
   * Returns the range around the position in which `rows` has every wanted row. The position is between row `split` and
   * the next one.
   */
  getCoverage(rows: readonly CurrentRow[], split: number): Coverage {
    const returned = new Set(rows.map(({ sequence }) => sequence));
    let coveredFrom = Math.min(this.#lowest, split + 1);
    let coveredThrough = Math.max(this.#highest, split);
    // A batch can contain more wanted rows than fit in the page.
    for (const sequence of this.#wanted) {
      if (returned.has(sequence)) continue;
      if (sequence <= split) coveredFrom = Math.max(coveredFrom, sequence + 1);
      else coveredThrough = Math.min(coveredThrough, sequence - 1);
    }
    let oldestOmittedRoot = 0;
    for (const { sequence, root } of this.#omitted)
      if (coveredFrom <= sequence && sequence <= coveredThrough)
        oldestOmittedRoot = Math.min(oldestOmittedRoot || root, root);
    return { coveredFrom, coveredThrough, oldestOmittedRoot };
  }
}

export interface Coverage {
  readonly coveredFrom: number;
  readonly coveredThrough: number;
  /** 0 if the range has no omitted reply. */
  readonly oldestOmittedRoot: number;
}
