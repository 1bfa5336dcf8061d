/**
 * The most recent control rows (edits, deletions, reactions) and thread replies. They are used to update a message
 * that was fetched before they were written, or that arrives late.
 * A message that is older than all of them cannot be updated this way.
 */
import type { LogRow, Sequence, UserId } from '../protocol/contract.ts';
import { applyControl, getTarget } from './message-merge.ts';
import type { Messages } from './message-batch.ts';

const CONTROLS_MAX = 64;

export interface ControlContext {
  readonly me: UserId;
  readonly messages: Messages;
}

export class RecentControls {
  #rows: LogRow[] = [];
  /** All control rows after this sequence number are available. */
  #from: Sequence;

  constructor(from: Sequence) {
    this.#from = from;
  }

  get from(): Sequence {
    return this.#from;
  }

  add(row: LogRow): void {
    this.#rows.push(row);
    if (this.#rows.length > CONTROLS_MAX) this.#from = this.#rows.shift()?.sequence ?? this.#from;
  }

  /** Applies the recorded changes to a message that arrived late. */
  replay(sequence: Sequence, { me, messages }: ControlContext): void {
    for (const row of this.#rows) {
      const held = getTarget(row.body) === sequence ? messages.get(sequence) : undefined;
      if (held !== undefined) messages.set(sequence, applyControl(held, row, me));
    }
  }

  /** Resets the list. Changes up to this sequence number are treated as unknown. */
  restart(from: Sequence): void {
    this.#rows = [];
    this.#from = from;
  }
}
