/**
 * Recovers the shards at startup. Their applied index, settings and courier cursors come from the state store, and
 * later entries come from the WAL.
 */
import { EMPTY } from '../../core/bytes.ts';
import type { Index, ReplicaId, ShardId, Term } from '../../core/ids.ts';
import { invariant } from '../../core/invariant.ts';
import type {
  RecoveredShard,
  StateEntry,
  StateStore,
  WalRecovery,
} from '../../storage-engine/contract.ts';
import { readShardKey, shardKey, shardRange } from '../../storage-engine/keys.ts';
import type { RestoredReplica } from '../consensus/contract.ts';
import { isEngineTerm } from '../consensus/log-backend.ts';
import type { ConversationMachine } from '../conversation/contract.ts';
import type { Placement } from '../placement/replica-placement.ts';
import { inherit } from '../placement/shard-map.ts';
import { getSettingsKey } from '../placement/shard-settings.ts';
import { readUnits } from './commands/residency.ts';
import {
  type AppliedMeta,
  decodeApplied,
  decodeCouriers,
  decodeEpochStart,
  decodeReplaced,
  encodeReplaced,
  getModulus,
  type ReplacedMeta,
  SHARD_PART,
} from './flush/shard-meta.ts';
import { restoreReplica } from './log/wal-records.ts';
import type { ShardPartition } from './peers/shard-content.ts';
import { StagedState } from './peers/staged-state.ts';
import type { StoreOptions } from './store-options.ts';
import { readStoredQuarantines } from './quarantine/quarantine-table.ts';

export interface StoredShard {
  /** The state holds the slots that equal the shard number modulo this value. */
  readonly modulus: number;
  readonly applied: AppliedMeta;
  readonly couriers: Float64Array | undefined;
  /** The courier redelivers changes up to this entry. 0 means that nothing is redelivered. */
  readonly epochStart: number;
  /** True if older files may still contain erased message bodies (flush/compaction.ts). */
  readonly isErased: boolean;
  /** Set if the shard's state was received from another store, or has not been received yet. */
  readonly replaced: ReplacedMeta | undefined;
  readonly quarantines?: readonly StateEntry[];
}

/** An empty list of stores to fetch state from, used for shards that are not assigned to this store. */
const NO_SOURCES: readonly ReplicaId[] = [];

export interface LackingShard extends ReplacedMeta {
  /** True if the shard has neither an applied index nor a trace in this store's WAL. */
  readonly isUnused: boolean;
}

interface RecoveredShards {
  readonly found: readonly StoredShard[];
  readonly recovery: WalRecovery;
  /**
   * Shards that do not have local state, either because it has not been received from another store yet or because the
   * shard is not assigned to this store.
   */
  readonly lacking: ReadonlyMap<number, LackingShard>;
}

interface RecoveryOptions
  extends Pick<StoreOptions, 'storage' | 'replica' | 'nodes' | 'isJoining'> {
  readonly initialShards: number;
  /** The placement of each known shard. The state store may know of a later split. */
  readonly places: readonly Placement[];
}

/** Recovers the shards of a store that is starting. */
export async function recoverStore(
  options: StoreOptions,
  maps: { readonly placement: readonly Placement[]; readonly listPlacement: readonly Placement[] },
): Promise<RecoveredShards> {
  const { isJoining, limits, knownShards = 0, log } = options;
  // A founding store's shards start with the voters that the list implies, whatever the map has become since.
  const places = inherit(
    isJoining ? maps.placement : maps.listPlacement,
    Math.max(knownShards, maps.placement.length),
  );
  const recovered = await recoverShards({ ...options, places, initialShards: limits.shards });
  const { verdict, tornBytes, shards } = recovered.recovery;
  const entries = [...shards.values()].reduce((sum, { log: left }) => sum + left.length, 0);
  log.info('opened the write-ahead log', { verdict, tornBytes, entries });
  const found = recovered.found.map(async (one, shard) =>
    recovered.lacking.has(shard)
      ? one
      : { ...one, quarantines: await readStoredQuarantines(options.storage.state, shard) },
  );
  return { ...recovered, found: await Promise.all(found) };
}

/** Recovers each shard's contents from the state store and the log. */
export async function recoverShards(options: RecoveryOptions): Promise<RecoveredShards> {
  const { storage, places, initialShards } = options;
  const { state } = storage;

  for (const shard of places.keys())
    await new StagedState(state, { shard, shards: initialShards }).recover();
  if (options.isJoining) await markMissing(options);
  const metadata = await state.range(shardRange());
  const shards = countStoredShards(metadata, initialShards);
  if (shards > places.length) return recoverShards({ ...options, places: inherit(places, shards) });
  const known = decodeStoredShards(metadata, places, initialShards);
  const recovery = await storage.recover(
    getAppliedIndexes(known),
    new Set(collectReplaced(known).keys()),
  );
  const found = await markUnassigned(known, recovery, options);
  const replaced = collectReplaced(found);
  const batch = state.newBatch();
  for (const [shard, meta] of replaced)
    if (isInLog(meta, recovery.shards.get(shard as ShardId)))
      batch.del(shardKey(shard, SHARD_PART.replaced));
  if (batch.operations > 0) await batch.write({ sync: true });
  const logged = new Set(recovery.tail.carried.map(({ shard }) => shard));
  const lacking = new Map<number, LackingShard>();
  for (const [shard, meta] of replaced) {
    const isUnused = !logged.has(shard) && found[shard]?.applied.at.index === 0;
    if (meta.index === 0) lacking.set(shard, { ...meta, isUnused });
  }
  return { found, recovery: withReplaced(recovery, found), lacking };
}

/** Returns the highest shard count that the stored metadata implies. */
function countStoredShards(metadata: readonly StateEntry[], initialShards: number): number {
  let shards = initialShards;
  for (const { key, value } of metadata) {
    const { shard, part } = readShardKey(key);
    if (part === SHARD_PART.applied) {
      const modulus = getModulus(decodeApplied(value), initialShards);
      invariant(shard < modulus, 'store.shard-count-is-that-of-creation', { shard, shards });
      shards = Math.max(shards, modulus);
    }
    while (shard >= shards) shards *= 2;
  }
  return shards;
}

/** Describes a shard that a split has added and that has no state on this store. */
export function createAbsentShard(modulus: number): StoredShard {
  const replaced = { index: 0, members: NO_SOURCES };
  return {
    modulus,
    applied: createShardMeta(NO_SOURCES),
    couriers: undefined,
    epochStart: 0,
    isErased: false,
    replaced,
  };
}

function collectReplaced(found: readonly StoredShard[]): Map<number, ReplacedMeta> {
  const replaced = new Map<number, ReplacedMeta>();
  for (const [shard, one] of found.entries())
    if (one.replaced !== undefined) replaced.set(shard, one.replaced);
  return replaced;
}

/** When a store joins the cluster, marks each shard that it does not have a record of as missing its state. */
async function markMissing({ storage, places, replica, nodes }: RecoveryOptions): Promise<void> {
  const { state } = storage;
  const known = new Set<number>();
  for (const { key } of await state.range(shardRange())) known.add(readShardKey(key).shard);
  const batch = state.newBatch();
  for (const [shard, place] of places.entries()) {
    if (known.has(shard)) continue;
    const members = place.includes(replica) ? nodes : NO_SOURCES;
    batch.put(shardKey(shard, SHARD_PART.replaced), encodeReplaced({ index: 0, members }));
  }
  if (batch.operations > 0) await batch.write({ sync: true });
}

/**
 * Permanently marks new shards that are not assigned to this store. Otherwise a later startup with a different node
 * list could treat such a shard as new and help elect a leader with an empty log.
 */
async function markUnassigned(
  found: readonly StoredShard[],
  recovery: WalRecovery,
  { storage, places, replica, initialShards }: RecoveryOptions,
): Promise<readonly StoredShard[]> {
  const batch = storage.state.newBatch();
  const absent = { index: 0, members: NO_SOURCES };
  const all = found.map((one, shard) => {
    const isNew = one.replaced === undefined && one.applied.at.index === 0;
    const hasPlace = places[shard]?.includes(replica) === true;
    // A shard that a split added never starts empty.
    const isFounded = shard < initialShards && (hasPlace || recovery.shards.has(shard as ShardId));
    if (!isNew || isFounded) return one;
    batch.put(shardKey(shard, SHARD_PART.replaced), encodeReplaced(absent));
    return { ...one, replaced: absent };
  });
  if (batch.operations > 0) await batch.write({ sync: true });
  return all;
}

/** Reads a shard's metadata and quarantines. `shards` is the initial shard count. */
export async function readStoredShard(
  state: StateStore,
  { shard, shards }: ShardPartition,
): Promise<StoredShard> {
  const places = Array.from({ length: shard + 1 }, () => NO_SOURCES);
  // A split reads each new shard, and every shard has a cursor for every other, so read only this shard's keys.
  const metadata = await state.range({ gte: shardKey(shard, 0), lt: shardKey(shard + 1, 0) });
  const found = decodeStoredShards(metadata, places, shards)[shard];
  invariant(found !== undefined, 'store.shard-is-known', { shard });
  return { ...found, quarantines: await readStoredQuarantines(state, shard) };
}

/** Decodes each shard's stored metadata. New shards start at index 0, with their assigned nodes as voters. */
function decodeStoredShards(
  metadata: readonly StateEntry[],
  places: readonly Placement[],
  initialShards: number,
): StoredShard[] {
  const applied = new Map<number, AppliedMeta>();
  const couriers = new Map<number, Float64Array>();
  const starts = new Map<number, number>();
  const erased = new Set<number>();
  const replaced = new Map<number, ReplacedMeta>();
  for (const { key, value } of metadata) {
    const { shard, part } = readShardKey(key);

    if (part === SHARD_PART.applied) applied.set(shard, decodeApplied(value));
    else if (part === SHARD_PART.couriers) couriers.set(shard, decodeCouriers(value));
    else if (part === SHARD_PART.epochStart) starts.set(shard, decodeEpochStart(value));
    else if (part === SHARD_PART.erased) erased.add(shard);
    else if (part === SHARD_PART.replaced) replaced.set(shard, decodeReplaced(value));
  }
  return places.map((place, shard) => ({
    modulus:
      applied.get(shard)?.split?.shards ?? (shard < initialShards ? initialShards : places.length),
    applied: applied.get(shard) ?? createShardMeta(place),
    couriers: couriers.get(shard),
    epochStart: starts.get(shard) ?? 0,
    isErased: erased.has(shard),
    replaced: replaced.get(shard),
  }));
}

/** Returns the durable index of each flushed shard. If a shard does not have any state, all of its log entries are ignored. */
function getAppliedIndexes(found: readonly StoredShard[]): Map<ShardId, Index> {
  const indexes = new Map<ShardId, Index>();
  for (const [shard, { applied, replaced }] of found.entries())
    if (replaced?.index === 0) indexes.set(shard as ShardId, Number.MAX_SAFE_INTEGER as Index);
    else if (applied.at.index > 0) indexes.set(shard as ShardId, applied.at.index);
  return indexes;
}

/** Restores the replica from its stored state and the log entries that follow it. */
export function restoreShard(
  shard: number,
  found: StoredShard,
  recovery: WalRecovery,
  /** The engine on which new shards are created. */
  engineUrl?: string,
): RestoredReplica {
  const restored = restoreReplica(found.applied.at, recovery.shards.get(shard as ShardId));
  if (found.replaced?.index === 0) return { ...restored, isSuspect: true };
  const { snapshot, entries, hard } = restored;
  const firstTerm = entries[0]?.term ?? hard.term;
  const beginsOnEngine = firstTerm === 0 ? engineUrl !== undefined : isEngineTerm(firstTerm);
  if (snapshot.index > 0 || !beginsOnEngine) return restored;
  const backend = { era: 1, url: engineUrl ?? '', position: 0 };
  return { ...restored, snapshot: { ...snapshot, keeper: backend } };
}

/**
 * Adjusts the recovered log for shards whose state was replaced. If the state is complete, the log is reset to start
 * after the state's index, unless an earlier startup already did this. If the state is missing, only the vote is kept.
 */
function withReplaced(recovery: WalRecovery, found: readonly StoredShard[]): WalRecovery {
  const shards = new Map(recovery.shards);
  const carriedOver = new Map(recovery.tail.carried.map((one) => [one.shard, one]));
  for (const [number, { applied, replaced }] of found.entries()) {
    const shard = number as ShardId;
    const remains = shards.get(shard);
    if (replaced === undefined || isInLog(replaced, remains)) continue;
    const { index, term } = applied.at;
    if (remains !== undefined) shards.set(shard, { ...remains, log: [] });
    if (replaced.index === 0) continue;
    const hardState = carriedOver.get(number)?.hardState;
    const snapshot = { index, term, payload: EMPTY };
    carriedOver.set(number, {
      shard: number,
      lastIndex: index,
      lastTerm: term,
      hardState,
      snapshot,
    });
  }
  return { ...recovery, shards, tail: { ...recovery.tail, carried: [...carriedOver.values()] } };
}

/** Returns true if the log has already been reset to start after the received state. */
function isInLog(replaced: ReplacedMeta, remains: RecoveredShard | undefined): boolean {
  return replaced.index > 0 && remains?.snapshot?.index === replaced.index;
}

/**
 * Loads each shard's settings into its state machine, plus the recent IDs if `withRecentIds` returns true. A shard
 * whose state is being transferred or removed may have only some of its pages.
 */
export async function loadSettings(
  state: StateStore,
  machines: readonly ConversationMachine[],
  withRecentIds: (shard: number) => boolean,
): Promise<void> {
  await Promise.all(
    machines.map((machine, shard) =>
      loadShardSettings(state, machine, { shard, withRecentIds: withRecentIds(shard) }),
    ),
  );
}

export async function loadShardSettings(
  state: StateStore,
  machine: ConversationMachine,
  { shard, withRecentIds }: { readonly shard: number; readonly withRecentIds: boolean },
): Promise<void> {
  const key = getSettingsKey(shard);
  const units = await readUnits(state, key);
  if (units[0]?.kind === 0) machine.load(key, withRecentIds ? units : units.slice(0, 1));
}

function createShardMeta(voters: readonly ReplicaId[]): AppliedMeta {
  const configuration = {
    voters: [...voters].sort((a, b) => a - b),
    outgoing: [],
    learners: [],
  };
  return { at: { index: 0 as Index, term: 0 as Term, configuration }, stampMs: 0 };
}
