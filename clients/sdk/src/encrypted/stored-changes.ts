/** On-device storage for the changes that members make to a conversation's messages, with one record per message and member. */
import type { Span } from '../log/ranges.ts';
import type { ConversationId, Sequence, UserId } from '../protocol/contract.ts';
import type { ResilientStore } from '../storage/resilient-store.ts';
import type { CacheTable, StoredPair, StorePut, StoreRange } from '../storage/store-port.ts';
import { type ChangeRow, type MemberChanges, type MessageChanges, withChange } from './changes.ts';

const NONE: MessageChanges = new Map();

export class StoredChanges {
  readonly #store: ResilientStore;
  readonly #id: ConversationId;
  readonly #loaded = new Map<Sequence, Map<UserId, MemberChanges>>();
  readonly #changed = new Set<string>();
  readonly puts: StorePut<CacheTable>[] = [];

  constructor(store: ResilientStore, id: ConversationId) {
    this.#store = store;
    this.#id = id;
  }

  async load(spans: readonly Span[]): Promise<void> {
    for (const span of spans)
      for (const { key, value } of await this.#read(span))
        this.#getChanges(Number(key[2])).set(String(key[3]), value as MemberChanges);
  }

  of(message: Sequence): MessageChanges {
    return this.#loaded.get(message) ?? NONE;
  }

  /** Returns false if the change was already known. Call `load` for the message first. */
  take(message: Sequence, by: UserId, row: ChangeRow): boolean {
    const held = this.#getChanges(message).get(by) ?? {};
    const next = withChange(held, row);
    if (next === held) return false;
    this.#getChanges(message).set(by, next);
    this.#changed.add(`${message} ${by}`);
    return true;
  }

  /** Removes the stored changes for deleted messages, and returns them along with their authors. */
  async remove(span: Span): Promise<readonly (readonly [UserId, MemberChanges])[]> {
    const removed: (readonly [UserId, MemberChanges])[] = [];
    for (const { key, value } of await this.#read(span)) {
      this.puts.push({ table: 'meta', key });
      removed.push([String(key[3]), value as MemberChanges]);
    }
    for (const [message, changes] of this.#loaded) {
      if (message < span.from || message > span.through) continue;
      removed.push(...changes);
      this.#loaded.delete(message);
    }
    return removed;
  }

  /** Returns the writes that remove the changes to these messages, including those that `pending` would store. */
  async listRemovals(
    messages: readonly Sequence[],
    pending: readonly StorePut<CacheTable>[],
  ): Promise<StorePut<CacheTable>[]> {
    const keys = pending.filter(({ table }) => table === 'meta').map(({ key }) => key);
    for (const span of toSpans(messages))
      keys.push(...(await this.#read(span)).map(({ key }) => key));
    const wanted = new Set<unknown>(messages);
    return keys
      .filter(([kind, id, message]) => kind === 'change' && id === this.#id && wanted.has(message))
      .map((key) => ({ table: 'meta', key }));
  }

  /** Returns the pending writes. Call it after all changes have been added. */
  getPuts(): readonly StorePut<CacheTable>[] {
    for (const [message, changes] of this.#loaded)
      for (const [by, value] of changes)
        if (this.#changed.has(`${message} ${by}`))
          this.puts.push({ table: 'meta', key: ['change', this.#id, message, by], value });
    return this.puts;
  }

  #getChanges(message: Sequence): Map<UserId, MemberChanges> {
    let changes = this.#loaded.get(message);
    if (changes === undefined) this.#loaded.set(message, (changes = new Map()));
    return changes;
  }

  #read({ from, through }: Span): Promise<readonly StoredPair[]> {
    const range: StoreRange = {
      from: ['change', this.#id, from],
      through: ['change', this.#id, through, '\uffff'],
    };
    return this.#store.readCache('meta', range);
  }
}

/** Messages whose sequence numbers are at most this far apart are fetched in a single read. */
const GAP_MAX = 64;

export function toSpans(sequences: Iterable<Sequence>): readonly Span[] {
  const spans: { from: Sequence; through: Sequence }[] = [];
  for (const sequence of [...new Set(sequences)].sort((a, b) => a - b)) {
    const last = spans.at(-1);
    if (last !== undefined && sequence - last.through <= GAP_MAX) last.through = sequence;
    else spans.push({ from: sequence, through: sequence });
  }
  return spans;
}
