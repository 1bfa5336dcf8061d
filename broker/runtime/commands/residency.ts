/**
 * Loads conversations and accounts from the state store into the state machines, and evicts them. Loads requested in
 * the same event loop iteration are batched. If an ID is not in the store, the miss is cached, so the first message in
 * a conversation costs one extra lookup rather than a scan. State can only change while it is in memory, so a batch
 * never loads stale data.
 */
import { EMPTY } from '../../../core/bytes.ts';
import type { Timers } from '../../../core/clock.ts';
import { IdMap } from '../../../core/collections/id-map.ts';
import { ID_BYTES } from '../../../core/ids.ts';
import type { Tasks } from '../../../core/concurrency/tasks.ts';
import {
  STATE_RANGE_LIMIT_MAX,
  type StateEntry,
  type StateStore,
} from '../../../storage-engine/contract.ts';
import {
  accountKey,
  accountRange,
  headerKey,
  headerUnitsRange,
  keyAfter,
  senderRecordKey,
  type KeyRange,
} from '../../../storage-engine/keys.ts';
import { decodeSparse } from '../../../storage-engine/sparse.ts';
import type { AccountMachine } from '../../account/contract.ts';
import type { ConversationMachine, StateUnit } from '../../conversation/contract.ts';

/** The maximum number of IDs in one lookup batch. */
const LOAD_BATCH_MAX = 256;
/** Limits concurrent batches, so that a burst of loads does not starve other reads of the state store. */
const LOAD_BATCHES_MAX = 4;
const RANGES_AT_ONCE = 16;
const SENDERS_AT_ONCE = 1024;
const BUSY_MS = 5;
/** The maximum number of user directories kept in memory per shard. */
const ACCOUNTS_RESIDENT_MAX = 16_384;
/** A lower bound on the estimated size of a conversation, used when there are too few conversations to measure. */
const CONVERSATION_BYTES_MIN = 512;
/** The key part under which an account's directory is stored. Page 0 is the head. */
export const ACCOUNT_PART = 0;

interface Load {
  readonly id: Uint8Array;
  /** Exactly one of `machine` and `accounts` is set. */
  readonly machine: ConversationMachine | undefined;
  readonly accounts: AccountMachine | undefined;
  readonly done: (() => void)[];
}

interface ResidencyOptions {
  readonly state: StateStore;
  readonly timers: Timers;
  readonly tasks: Tasks;
  /** The maximum number of bytes held in memory across all state machines. */
  readonly bytesMax: number;
  /** Returns the shards that share this memory. */
  readonly listShards: () => readonly {
    readonly machine: ConversationMachine;
    readonly accounts: AccountMachine;
  }[];
}

export class Residency {
  readonly #options: ResidencyOptions;
  readonly #conversations = new IdMap<Load>();
  readonly #accounts = new IdMap<Load>();
  readonly #retired = new WeakSet<ConversationMachine | AccountMachine>();
  #queue: Load[] = [];
  #isScheduled = false;
  #running = 0;
  loads = 0;
  evictions = 0;

  constructor(options: ResidencyOptions) {
    this.#options = options;
  }

  /** The number of loads that have not been assigned to a batch yet. */
  get waiting(): number {
    return this.#queue.length;
  }

  get residentBytes(): number {
    let bytes = 0;
    for (const { machine } of this.#options.listShards()) bytes += machine.residentBytes;
    return bytes;
  }

  /**
   * The number of conversations that a shard may prefetch. Prefetched conversations can use up to half of the shard's
   * share of memory, so that they are not evicted before they are needed. Returns 0 while memory is full of unflushed
   * state.
   */
  get aheadMax(): number {
    const { bytesMax, listShards } = this.#options;
    const { residentBytes } = this;
    if (residentBytes > bytesMax) return 0;
    const shards = listShards();
    const count = shards.reduce((sum, { machine }) => sum + machine.residentCount, 0);
    const average = Math.max(CONVERSATION_BYTES_MIN, residentBytes / Math.max(1, count));
    return Math.floor(bytesMax / shards.length / 2 / average);
  }

  /** Calls `done` in a later event loop iteration, once the conversation has been loaded or is known not to exist. */
  loadConversation(machine: ConversationMachine, raw: Uint8Array, done: () => void): void {
    this.#enqueue(this.#conversations, raw, { machine, accounts: undefined }, done);
  }

  loadAccount(accounts: AccountMachine, user: Uint8Array, done: () => void): void {
    this.#enqueue(this.#accounts, user, { machine: undefined, accounts }, done);
  }

  /**
   * Called before a shard's stored state is deleted. From then on, the old state machines find nothing instead of partial
   * state, and their loads are not shared with the machines that replace them.
   */
  retire(machine: ConversationMachine, accounts: AccountMachine): void {
    this.#retired.add(machine).add(accounts);
    for (const loads of [this.#conversations, this.#accounts])
      for (const load of [...loads.values()]) if (this.#isRetired(load)) loads.delete(load.id);
  }

  #isRetired({ machine, accounts }: Pick<Load, 'machine' | 'accounts'>): boolean {
    const target = machine ?? accounts;
    return target !== undefined && this.#retired.has(target);
  }

  /** Evicts flushed state in LRU order until usage is down to 90% of the limits. */
  shrink(): void {
    for (const { accounts } of this.#options.listShards()) this.#shrinkAccounts(accounts);
    this.#shrinkConversations();
  }

  #shrinkAccounts(accounts: AccountMachine): void {
    if (accounts.residentCount <= ACCOUNTS_RESIDENT_MAX) return;
    const wanted = accounts.residentCount - (ACCOUNTS_RESIDENT_MAX * 9) / 10;
    const users: Uint8Array[] = [];
    accounts.forEachEvictable((user) => {
      users.push(user);
      return users.length < wanted;
    });
    for (const user of users) if (accounts.evict(user)) this.evictions++;
  }

  #shrinkConversations(): void {
    const { bytesMax, listShards } = this.#options;
    let excess = this.residentBytes - bytesMax;
    if (excess <= 0) return;
    excess += bytesMax / 10;
    const shards = listShards();
    const share = Math.ceil(excess / shards.length);
    for (const { machine } of shards) {
      const target = machine.residentBytes - share;
      const ids: Uint8Array[] = [];
      const average = machine.residentBytes / Math.max(1, machine.residentCount);
      const wanted = Math.ceil(share / Math.max(1, average));
      machine.forEachEvictable((id) => {
        ids.push(id.slice());
        return ids.length < wanted;
      });
      for (const id of ids) {
        if (machine.residentBytes <= target) break;
        if (machine.evict(id)) this.evictions++;
      }
    }
  }

  #enqueue(
    loads: IdMap<Load>,
    id: Uint8Array,
    into: Pick<Load, 'machine' | 'accounts'>,
    done: () => void,
  ): void {
    const isRetired = this.#isRetired(into);
    const known = isRetired ? undefined : loads.get(id);
    if (known !== undefined) {
      // After a split, the load in progress may be for the parent shard's state machine.
      const isShared = known.machine === into.machine && known.accounts === into.accounts;
      known.done.push(isShared ? done : () => this.#enqueue(loads, known.id, into, done));
      return;
    }
    const load: Load = { id: id.slice(), ...into, done: [done] };
    if (!isRetired) loads.set(load.id, load);
    this.#queue.push(load);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled || this.#queue.length === 0 || this.#running >= LOAD_BATCHES_MAX) return;
    this.#isScheduled = true;
    this.#options.timers.soon(this.#startBatch);
  }

  readonly #startBatch = (): void => {
    this.#isScheduled = false;
    const batch = this.#queue.slice(0, LOAD_BATCH_MAX);
    try {
      this.#options.tasks.run('store.load', () => this.#run(batch));
    } catch {
      // Too many tasks are running. Leave the loads queued and retry shortly.
      this.#isScheduled = true;
      this.#options.timers.after(BUSY_MS, this.#startBatch);
      return;
    }
    this.#queue.splice(0, batch.length);
    this.#running++;
    this.#schedule();
  };

  async #run(batch: readonly Load[]): Promise<void> {
    const units = await this.#read(batch);
    this.#running--;
    this.loads += batch.length;
    for (const [i, load] of batch.entries()) {
      const isRetired = this.#isRetired(load);
      const entries = isRetired ? [] : (units[i] ?? []);
      if (load.machine !== undefined) {
        if (!isRetired) this.#conversations.delete(load.id);
        if (!load.machine.isResident(load.id)) load.machine.load(load.id, entries.map(toUnit));
      } else if (load.accounts !== undefined) {
        if (!isRetired) this.#accounts.delete(load.id);
        if (!load.accounts.isResident(load.id)) load.accounts.load(load.id, entries.map(toPage));
      }
    }
    this.#schedule();
    for (const load of batch) for (const done of load.done) done();
    // Defer to a later event loop iteration, so that waiting commands and reads can use the state before it is evicted.
    if (this.residentBytes > this.#options.bytesMax) this.#options.timers.soon(() => this.shrink());
  }

  /**
   * Looks up headers and first pages by key. Every stored item has a header or a first page, and RocksDB's filters make
   * misses cheap. A small conversation's header lists the users who have sender records, so those records are also
   * looked up by key. Only the remaining units need a range scan, which is as expensive as fifty lookups.
   */
  async #read(batch: readonly Load[]): Promise<(readonly StateEntry[])[]> {
    const { state } = this.#options;
    const found: StateEntry[][] = batch.map(() => []);
    const keys = batch.map(({ id, machine }) =>
      machine === undefined ? accountKey(id, ACCOUNT_PART, 0) : headerKey(id),
    );
    const ranges: number[] = [];
    const senders: { readonly of: number; readonly key: Uint8Array }[] = [];
    for (const [i, stored] of (await state.getMany(keys)).entries()) {
      const { id, machine } = batch[i] as Load;
      if (stored === undefined) continue;
      const value = decodeSparse(stored);
      const users = machine?.listSenders(value);
      if (users === undefined) {
        ranges.push(i);
        continue;
      }
      found[i]?.push({ key: keys[i] as Uint8Array, value });
      for (let at = 0; at < users.length; at += ID_BYTES)
        senders.push({ of: i, key: senderRecordKey(id, users.subarray(at, at + ID_BYTES)) });
    }
    await Promise.all([this.#readSenders(senders, found), this.#readRanges(ranges, batch, found)]);
    return found;
  }

  async #readSenders(
    senders: readonly { readonly of: number; readonly key: Uint8Array }[],
    found: readonly StateEntry[][],
  ): Promise<void> {
    for (let from = 0; from < senders.length; from += SENDERS_AT_ONCE) {
      const part = senders.slice(from, from + SENDERS_AT_ONCE);
      const values = await this.#options.state.getMany(part.map(({ key }) => key));
      for (const [i, { of, key }] of part.entries()) {
        const value = values[i];
        if (value !== undefined) found[of]?.push({ key, value: decodeSparse(value) });
      }
    }
  }

  async #readRanges(
    ranges: readonly number[],
    batch: readonly Load[],
    found: StateEntry[][],
  ): Promise<void> {
    const { state } = this.#options;
    for (let from = 0; from < ranges.length; from += RANGES_AT_ONCE) {
      const part = ranges.slice(from, from + RANGES_AT_ONCE);
      await Promise.all(
        part.map(async (i) => {
          const { id, machine } = batch[i] as Load;
          found[i] = await readRange(state, machine ? headerUnitsRange(id) : accountRange(id));
        }),
      );
    }
  }
}

/** Returns all units stored under a conversation ID or a shard's settings key, in key order. */
export async function readUnits(state: StateStore, id: Uint8Array): Promise<StateUnit[]> {
  return (await readRange(state, headerUnitsRange(id))).map(toUnit);
}

/** Reads the entire range. If a partially read conversation were treated as complete, some of its send windows would be lost. */
async function readRange(state: StateStore, { gte, lt }: KeyRange): Promise<StateEntry[]> {
  const entries = await state.range({ gte, lt });
  for (let part = entries; part.length === STATE_RANGE_LIMIT_MAX; entries.push(...part))
    part = await state.range({ gte: keyAfter((part.at(-1) as StateEntry).key), lt });
  return entries.map(({ key, value }) => ({ key, value: decodeSparse(value) }));
}

const UNIT_AT = 1 + 2 + 16;

/**
 * Converts a stored entry to a conversation state unit. The key ends with the slot, conversation and part, followed by
 * the page or user.
 */
function toUnit({ key, value }: StateEntry): StateUnit {
  const kind = (key[UNIT_AT] ?? 0) as StateUnit['kind'];
  const rest = key.subarray(UNIT_AT + 1);
  return {
    kind,
    page: kind === 1 ? readU32(rest) : 0,
    user: kind === 2 ? rest.slice() : EMPTY,
    value,
  };
}

function toPage({ key, value }: StateEntry): { page: number; value: Uint8Array } {
  return { page: readU32(key.subarray(UNIT_AT + 1)), value };
}

function readU32(bytes: Uint8Array): number {
  return (
    (((bytes[0] ?? 0) << 24) |
      ((bytes[1] ?? 0) << 16) |
      ((bytes[2] ?? 0) << 8) |
      (bytes[3] ?? 0)) >>>
    0
  );
}
