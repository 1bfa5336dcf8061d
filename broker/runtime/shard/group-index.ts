/**
 * The names of a shard's groups, including private ones, for the operator's search. The index is only kept in memory.
 * The first search reads the stored headers, and applied entries keep the index current from then on.
 */
import { getSlot, ID_BYTES, SLOT_COUNT } from '../../../core/ids.ts';
import { foldText } from '../../../core/portable/search/name-search.ts';
import type { Plain } from '../../../proto/codec.ts';
import type { GroupsQuery } from '../../../proto/gen/parley/broker/v1/channel_link_pb.ts';
import type { StateStore } from '../../../storage-engine/contract.ts';
import { headerKey, headerUnitsRange, PREFIX, slotRange } from '../../../storage-engine/keys.ts';
import { decodeSparse } from '../../../storage-engine/sparse.ts';
import type { ConversationView } from '../../conversation/contract.ts';
import { readGroupName } from '../../conversation/stored-header.ts';

/** About 4 MB. A shard with more groups has no index, and its reader scans the conversations. */
export const INDEXED_GROUPS_MAX = 20_000;
const UNITS_AT_ONCE = 128;
/** Keeps a search far below its deadline. The next search continues the load. */
const READS_PER_SEARCH = 64;
/** A header key has a prefix byte and the slot before the ID, and a part byte after it. */
const ID_AT = 3;
const HEADER_KEY_BYTES = ID_AT + ID_BYTES + 1;

export class GroupIndex {
  state: 'unused' | 'loading' | 'ready' | 'full' = 'unused';
  /** Normalized names by `toPosition`. */
  readonly #names = new Map<string, string>();

  update(view: ConversationView): void {
    if (this.state === 'unused' || view.kind !== 'group') return;
    if (view.isGroupDm) this.#names.delete(toPosition(view.conversation));
    else this.#set(toPosition(view.conversation), view.name);
  }

  /** A name from an applied entry is newer than the stored one. */
  addStored(conversation: Uint8Array, name: string): void {
    const position = toPosition(conversation);
    if (!this.#names.has(position)) this.#set(position, name);
  }

  /** Returns IDs in storage order. They can include former groups, but not groups that a split has moved. */
  search({ shard, search, after, limit }: Plain<GroupsQuery>, shards: number): Uint8Array[] {
    const start = after.length === ID_BYTES ? toPosition(after) : '';
    const found: string[] = [];
    for (const [position, name] of this.#names)
      if (position > start && name.includes(search)) found.push(position);
    return found
      .sort()
      .values()
      .map((position) => Uint8Array.from(Buffer.from(position, 'hex').subarray(-ID_BYTES)))
      .filter((conversation) => getSlot(conversation) % shards === shard)
      .take(limit)
      .toArray();
  }

  #set(position: string, name: string): void {
    if (this.state === 'full') return;
    this.#names.set(position, foldText(name));
    if (this.#names.size <= INDEXED_GROUPS_MAX) return;
    this.state = 'full';
    this.#names.clear();
  }
}

interface IndexedShard {
  readonly shard: { readonly shard: number; readonly isServing: boolean };
  readonly groups: GroupIndex;
  readonly machine: { view(conversation: Uint8Array): ConversationView | undefined };
  getUnflushedChanges(after: number): {
    readonly conversations: readonly { readonly conversation: Uint8Array }[];
  };
}

interface LoaderDependencies {
  readonly state: Pick<StateStore, 'range'>;
  readonly map: { getShard(conversation: Uint8Array): number };
  readonly local?: { readonly units: readonly IndexedShard[] };
  readonly shards: readonly IndexedShard[];
}

/** The shards' headers are interleaved in the store, so one pass loads the indexes of all the shards that it leads. */
export class GroupIndexLoader {
  readonly #deps: LoaderDependencies;
  /** The indexes that the current pass fills, by shard. */
  readonly #loading = new Map<number, GroupIndex>();
  #from: Uint8Array = new Uint8Array(0);
  #step: Promise<void> | undefined;

  constructor(deps: LoaderDependencies) {
    this.#deps = deps;
  }

  /** Does a bounded amount of work, so the index may still be incomplete afterward. */
  async load({ state }: GroupIndex): Promise<void> {
    if (state === 'ready' || state === 'full') return;
    await (this.#step ??= this.#readHeaders().finally(() => (this.#step = undefined)));
  }

  #startPass(): void {
    this.#from = slotRange(PREFIX.header, 0).gte;
    const { local, shards } = this.#deps;
    for (const unit of local?.units ?? shards) {
      if (!unit.shard.isServing || unit.groups.state !== 'unused') continue;
      unit.groups.state = 'loading';
      this.#loading.set(unit.shard.shard, unit.groups);
      // A conversation stays in memory until its changes are stored.
      for (const { conversation } of unit.getUnflushedChanges(0).conversations) {
        const view = unit.machine.view(conversation);
        if (view !== undefined) unit.groups.update(view);
      }
    }
  }

  async #readHeaders(): Promise<void> {
    const { state, map } = this.#deps;
    const { lt } = slotRange(PREFIX.header, SLOT_COUNT - 1);
    if (this.#loading.size === 0) this.#startPass();
    for (let reads = 0; reads < READS_PER_SEARCH && this.#loading.size > 0; reads++) {
      const units = await state.range({ gte: this.#from, lt, limit: UNITS_AT_ONCE });
      for (const { key, value } of units) {
        const conversation = key.subarray(ID_AT, ID_AT + ID_BYTES);
        const index = this.#loading.get(map.getShard(conversation));
        if (index === undefined || key.length !== HEADER_KEY_BYTES) continue;
        const name = readGroupName(decodeSparse(value));
        if (name !== undefined) index.addStored(conversation, name);
      }
      const last = units[UNITS_AT_ONCE - 1]?.key.subarray(ID_AT, ID_AT + ID_BYTES);
      // This skips the remaining members of a large group.
      if (last !== undefined) this.#from = headerUnitsRange(last).lt;
      for (const [shard, index] of this.#loading) {
        if (last === undefined && index.state === 'loading') index.state = 'ready';
        if (index.state !== 'loading') this.#loading.delete(shard);
      }
    }
  }
}

/** Sorts like the stored headers: by slot, and then by ID. */
function toPosition(conversation: Uint8Array): string {
  return Buffer.from(headerKey(conversation).subarray(1, ID_AT + ID_BYTES)).toString('hex');
}
