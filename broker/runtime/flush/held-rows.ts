/**
 * Rows that were erased while on hold (broker/conversation/holds.ts). They are preserved in full before their bodies
 * are removed, are accessible only to the operator, and are deleted within an hour after the hold ends.
 */
import type { Clock } from '../../../core/clock.ts';
import { ROW_FLAG, RowView } from '../../../core/commands/row.ts';
import type { StateBatch, StateStore } from '../../../storage-engine/contract.ts';
import {
  erasedKey,
  erasedRange,
  PREFIX,
  readErasedKey,
  shardKey,
  slotRange,
} from '../../../storage-engine/keys.ts';
import type { ConversationMachine } from '../../conversation/contract.ts';
import type { Residency } from '../commands/residency.ts';
import { scanSlots } from '../peers/shard-content.ts';
import type { ErasedShards } from './compaction.ts';
import { SHARD_PART } from './shard-meta.ts';

export interface HeldRow {
  readonly conversation: Uint8Array;
  readonly sequence: number;
  readonly row: Uint8Array;
}

/** Preserved rows that have not yet been written to the state store. */
export class HeldRows {
  #queued: HeldRow[] = [];
  #flushing: HeldRow[] = [];

  /** Adds a copy of the row. */
  add({ conversation, sequence, row }: HeldRow): void {
    if (!isRedacted(row)) this.#queued.push({ conversation, sequence, row: row.slice() });
  }

  listPending(): readonly HeldRow[] {
    return [...this.#flushing, ...this.#queued];
  }

  /** Takes the rows for the next flush. */
  cut(): readonly HeldRow[] {
    this.#flushing = this.#queued;
    this.#queued = [];
    return this.#flushing;
  }

  onFlushed(): void {
    this.#flushing = [];
  }
}

/**
 * Skips the row if its body was already erased, because there is nothing to preserve and an existing copy must not be
 * overwritten.
 */
export function putHeld({ conversation, sequence, row }: HeldRow, batch: StateBatch): void {
  if (!isRedacted(row)) batch.put(erasedKey(conversation, sequence), row);
}

function isRedacted(row: Uint8Array): boolean {
  return new RowView(row).has(ROW_FLAG.redacted);
}

interface HeldRowPurgerDependencies {
  readonly state: StateStore;
  readonly clock: Clock;
  readonly machines: readonly ConversationMachine[];
  readonly residency: Pick<Residency, 'loadConversation'>;
  readonly erased: ErasedShards;
}

const SCAN_INTERVAL_MS = 60 * 60 * 1000;
/** Delay the first scan, because the store has other work at startup. */
const FIRST_SCAN_DELAY_MS = 60_000;
const ROWS_AT_ONCE = 256;

/** Deletes the preserved rows of conversations that are no longer on hold. */
export class HeldRowPurger {
  readonly #deps: HeldRowPurgerDependencies;
  #lastScanMs: number;
  /** The shard being scanned, or undefined if no scan is in progress. */
  #shard: number | undefined;

  constructor(deps: HeldRowPurgerDependencies) {
    this.#deps = deps;
    this.#lastScanMs = deps.clock.monotonicMs() - SCAN_INTERVAL_MS + FIRST_SCAN_DELAY_MS;
  }

  /** Performs a limited amount of pending work. Never runs concurrently with another writer. */
  async step(): Promise<void> {
    const { clock, machines } = this.#deps;
    if (!this.isDue) return;
    if (this.#shard === undefined) {
      this.#lastScanMs = clock.monotonicMs();
      this.#shard = 0;
    }
    // Shards on other stores must not take a step each.
    while (machines[this.#shard]?.settings.epoch === 0) this.#shard++;
    const isOver = await this.#purge(this.#shard);
    if (isOver) this.#shard = this.#shard + 1 < machines.length ? this.#shard + 1 : undefined;
  }

  /** Whether `step` has work. */
  get isDue(): boolean {
    return (
      this.#shard !== undefined ||
      this.#deps.clock.monotonicMs() - this.#lastScanMs >= SCAN_INTERVAL_MS
    );
  }

  /** Returns false if the shard has more rows to delete. */
  async #purge(shard: number): Promise<boolean> {
    const { state, machines, erased } = this.#deps;
    const machine = machines[shard];
    // A shard without settings does not know its holds. Its parent may still store its rows.
    if (machine === undefined || machine.settings.epoch === 0) return true;
    const place = { shard, shards: machines.length };
    for await (const { gte, lt } of scanSlots(state, place, (slot) =>
      slotRange(PREFIX.erased, slot),
    ))
      for (let from = gte; ;) {
        const [first] = await state.range({ gte: from, lt, limit: 1 });
        if (first === undefined) break;
        const { conversation } = readErasedKey(first.key);
        const range = erasedRange(conversation);
        from = range.lt;
        if (await this.#isHeld(machine, conversation)) continue;
        const batch = state.newBatch();
        const rows = await state.range({ ...range, limit: ROWS_AT_ONCE });
        for (const { key } of rows) batch.del(key);
        batch.put(shardKey(shard, SHARD_PART.erased), erased.add(shard));
        await batch.write({ sync: true });
        return false;
      }
    return true;
  }

  async #isHeld(machine: ConversationMachine, conversation: Uint8Array): Promise<boolean> {
    while (!machine.isResident(conversation))
      await new Promise<void>((done) =>
        this.#deps.residency.loadConversation(machine, conversation, done),
      );
    return machine.isHeld(conversation);
  }
}

/** Returns the stored rows after the given sequence number, oldest first. */
export async function readStoredHeldRows(
  state: StateStore,
  conversation: Uint8Array,
  { above, limit }: { readonly above: number; readonly limit: number },
): Promise<readonly HeldRow[]> {
  const entries = await state.range({ ...erasedRange(conversation, above), limit });
  return entries.map(({ key, value }) => ({ ...readErasedKey(key), row: value }));
}
