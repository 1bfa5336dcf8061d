/**
 * Assigns colors to the senders in a conversation. Each sender keeps their flag's color if it is not taken, and
 * adjacent senders never share a color. Assignments are the only stored state, so a color does not change once it has
 * been shown.
 */
import type { Row } from '@parley/sdk';
import { deriveFlag, HUES } from '../art/flag-pattern.ts';

export class SenderHues {
  readonly #bySender = new Map<string, number>();

  /** Returns the hue of each row from other users, by key. */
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

  /** Returns the hue of each row's quoted sender, by key. If that sender has rows of their own, the hue matches them. */
  assignQuoted(rows: readonly Row[]): ReadonlyMap<string, number> {
    const hues = new Map<string, number>();
    for (const row of rows) {
      const sender = row.is === 'message' ? row.quote?.sender : undefined;
      const hue = sender === undefined ? undefined : this.#bySender.get(sender);
      if (hue !== undefined) hues.set(row.key, hue);
    }
    return hues;
  }

  /** With more senders than colors, some share a color. If adjacent senders collide, this run uses the next color. */
  #pickDistinct(speaker: string, neighbour: number | undefined): number {
    const hue = this.#getHue(speaker);
    return hue === neighbour ? (hue + 1) % HUES : hue;
  }

  #getHue(speaker: string): number {
    const kept = this.#bySender.get(speaker);
    if (kept !== undefined) return kept;
    const taken = new Set(this.#bySender.values());
    const own = deriveFlag(speaker).hue;
    let hue = own;
    for (let i = 0; i < HUES && taken.has(hue); i++) hue = (own + i) % HUES;
    this.#bySender.set(speaker, hue);
    return hue;
  }
}
