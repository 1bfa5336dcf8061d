/**
 * The reference model for deduplicating sends that do not use an outbox. It covers the key rings and the shard-wide
 * recent IDs. For tests only.
 */
import type { KeyEntry } from './reference-state.ts';

const DAY_MS = 24 * 3_600_000;

interface RecentEntry extends KeyEntry {
  readonly conversation: object;
  readonly by: string;
  readonly tick: number;
  readonly tickStartMs: number;
}

export class ModelIds {
  readonly #countMax: number;
  /** All IDs accepted so far. */
  readonly #all: RecentEntry[] = [];
  #recent: RecentEntry[] = [];
  #tick = 0;
  #tickStartMs = 0;
  #stampMs = 0;

  constructor(countMax: number) {
    this.#countMax = countMax;
  }

  advance(stampMs: number): void {
    this.#stampMs = stampMs;
    if (this.#recent.length > 0 && stampMs - this.#tickStartMs < 30_000) return;
    this.#tick += 1;
    this.#tickStartMs = stampMs;
    this.#recent = this.#recent.filter(({ tick }) => this.#tick - tick <= 22);
  }

  find(conversation: object, by: string, key: string, nowMs: number): KeyEntry | undefined {
    const ring = this.#getRing(conversation, by);
    const recent = this.#recent.filter(({ tickStartMs }) => this.#stampMs - tickStartMs <= DAY_MS);
    return (
      ring.find((entry) => entry.key === key && nowMs - entry.timeMs <= DAY_MS) ??
      recent.findLast(
        (entry) => entry.conversation === conversation && entry.by === by && entry.key === key,
      )
    );
  }

  isThrottled(conversation: object, by: string, nowMs: number): boolean {
    const ring = this.#getRing(conversation, by);
    const isBulk = ring.length === 64 && nowMs - (ring[0]?.timeMs ?? 0) <= 600_000;
    return this.#recent.length >= this.#countMax * (isBulk ? 7 / 8 : 1);
  }

  record(conversation: object, by: string, entry: KeyEntry): void {
    const added = { ...entry, conversation, by, tick: this.#tick, tickStartMs: this.#tickStartMs };
    this.#all.push(added);
    this.#recent.push(added);
  }

  #getRing(conversation: object, by: string): readonly KeyEntry[] {
    return this.#all
      .filter((entry) => entry.conversation === conversation && entry.by === by)
      .slice(-64);
  }
}
