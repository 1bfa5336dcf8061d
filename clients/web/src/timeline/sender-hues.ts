/**
 * Assigns colors to the senders in a conversation. Each sender gets the color of their generated avatar unless it is
 * already taken, and adjacent senders never share a color. Assignments are the only state that is stored, so a color
 * does not change once it has been shown.
 */
import type { Row } from '@parley/sdk';
import { deriveFlag, HUES } from '../art/flag-pattern.ts';

export class SenderHues {
  readonly #bySender = new Map<string, number>();

  /** Returns the hue for each row sent by another user, indexed by row key. */
  assign(rows: readonly Row[]): ReadonlyMap<string, number> {
    const hues = new Map<string, number>();
    let before: { readonly speaker: string; readonly hue: number } | undefined;
    for (const row of rows) {
      if (row.is !== 'message' || row.mine) continue;
      const hue =
        before?.speaker === row.sender ? before.hue : this.#pickDistinct(row.sender, before?.hue);
      hues.set(row.key, hue);
      before = { speaker: row.sender, hue };
    }
    return hues;
  }

  /**
   * Returns the hue for the sender quoted in each row, indexed by row key. It matches the hue of that sender's own
   * rows, if they have any.
   */
  assignQuoted(rows: readonly Row[]): ReadonlyMap<string, number> {
    const hues = new Map<string, number>();
    for (const row of rows) {
      const sender = row.is === 'message' ? row.quote?.sender : undefined;
      const hue = sender === undefined ? undefined : this.#bySender.get(sender);
      if (hue !== undefined) hues.set(row.key, hue);
    }
    return hues;
  }

  /**
   * If there are more senders than colors, some have to share. When two adjacent senders have the same color, this run
   * of messages uses the next color instead.
   */
  #pickDistinct(sender: string, neighbour: number | undefined): number {
    const hue = this.#getHue(sender);
    return hue === neighbour ? (hue + 1) % HUES : hue;
  }

  #getHue(sender: string): number {
    const kept = this.#bySender.get(sender);
    if (kept !== undefined) return kept;
    const taken = new Set(this.#bySender.values());
    const own = deriveFlag(sender).hue;
    let hue = own;
    for (let i = 0; i < HUES && taken.has(hue); i++) hue = (own + i) % HUES;
    this.#bySender.set(sender, hue);
    return hue;
  }
}
