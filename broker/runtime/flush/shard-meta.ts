/**
 * On-disk formats for shard metadata: the last entry included in the shard's state, and the cursors of the shard's
 * courier. Each is stored as a single value and written in the same batch as the state.
 */
import { ByteReader, ByteWriter } from '../../../core/bytes.ts';
import type { Index, ReplicaId, Term } from '../../../core/ids.ts';
import { invariant } from '../../../core/invariant.ts';
import { decodeBackend, encodeBackend } from '../../consensus/log-backend.ts';
import type { Configuration, SnapshotDescriptor } from '../../consensus/message.ts';
import type { ShardSettings } from '../../placement/shard-settings.ts';
import { CHANNEL_MEMBERS_DEFAULT } from '../../../core/rules/channel-rules.ts';

export const SHARD_PART = {
  applied: 0,
  couriers: 1,
  erased: 2,
  replaced: 3,
  configured: 4,
  epochStart: 5,
} as const;

const VERSION = 1;
/**
 * The format version used for `applied` once the log has been moved. Releases that do not support engines must not open
 * state in this format.
 */
const MOVED_VERSION = 2;

/** The format version of `applied` after a split. The split precedes a value in one of the other formats. */
const SPLIT_VERSION = 3;
const SPLIT_BYTES = 11;

/** A shard's most recent split. */
export interface SplitMeta {
  /** The shard stores the slots that equal its number modulo this count. */
  readonly shards: number;
  /** The index of the split entry. */
  readonly index: number;
}

export interface AppliedMeta {
  /** Absent if the shard still stores the slots that it had when the cluster was created. */
  readonly split?: SplitMeta | undefined;
  /** The last entry included in the stored state. */
  readonly at: SnapshotDescriptor;
  /** The highest timestamp applied so far. It is stored so that timestamps never go backward after a restart. */
  readonly stampMs: number;
}

export function encodeApplied({ at, stampMs, split }: AppliedMeta): Uint8Array {
  const version = at.keeper === undefined ? VERSION : MOVED_VERSION;
  const out = new ByteWriter(64);
  if (split !== undefined) out.u8(SPLIT_VERSION).u16(split.shards).u53(split.index);
  out.u8(version).u53(at.index).u53(at.term).u53(stampMs);
  const { voters, outgoing, learners } = at.configuration;
  for (const ids of [voters, outgoing, learners]) {
    out.u16(ids.length);
    for (const id of ids) out.u53(id);
  }
  if (at.keeper !== undefined) out.raw(encodeBackend(at.keeper));
  return out.finish();
}

export function decodeApplied(bytes: Uint8Array): AppliedMeta {
  if (bytes[0] === SPLIT_VERSION && bytes[SPLIT_BYTES] !== SPLIT_VERSION) {
    const prefix = new ByteReader(bytes, 1);
    const split = { shards: prefix.u16(), index: prefix.u53() };
    return { ...decodeApplied(prefix.rest()), split };
  }
  const hasMoved = bytes[0] === MOVED_VERSION;
  const input = hasMoved ? new ByteReader(bytes, 1) : openReader(bytes);
  const index = input.u53() as Index;
  const term = input.u53() as Term;
  const stampMs = input.u53();
  const ids = (): ReplicaId[] =>
    Array.from({ length: input.u16() }, () => input.u53() as ReplicaId);
  const configuration: Configuration = { voters: ids(), outgoing: ids(), learners: ids() };
  const at = { index, term, configuration };
  return { at: hasMoved ? { ...at, keeper: decodeBackend(input.rest()) } : at, stampMs };
}

/**
 * Encodes one cursor per destination shard. All membership changes up to and including that index in the source shard
 * have been delivered.
 */
export function encodeCouriers(cursors: Float64Array): Uint8Array {
  const out = new ByteWriter(8 + cursors.length * 8).u8(VERSION).u16(cursors.length);
  for (const cursor of cursors) out.u53(cursor);
  return out.finish();
}

export function decodeCouriers(bytes: Uint8Array): Float64Array {
  const input = openReader(bytes);
  return Float64Array.from({ length: input.u16() }, () => input.u53());
}

/** Encodes the index of the entry that started the current epoch. Only stored if an earlier epoch ended on this disk. */
export function encodeEpochStart(index: Index): Uint8Array {
  return new ByteWriter(8).u8(VERSION).u53(index).finish();
}

export function decodeEpochStart(bytes: Uint8Array): number {
  return openReader(bytes).u53();
}

/** Encodes the configuration that the shards have adopted from this node. The result is only ever compared, never decoded. */
export function encodeConfigured(settings: ShardSettings): Uint8Array {
  const { membersMax, editWindowMs, editsMax } = settings;
  const { channelMembersMax = CHANNEL_MEMBERS_DEFAULT } = settings;
  const out = new ByteWriter(24).u8(VERSION).u32(membersMax).u53(editWindowMs).u32(editsMax);
  return (
    channelMembersMax === CHANNEL_MEMBERS_DEFAULT ? out : out.u32(channelMembersMax)
  ).finish();
}

/** A complete state that is stored as staged parts. */
export interface StagedMeta {
  readonly parts: number;
  /** The encoded AppliedMeta of that state. */
  readonly applied: Uint8Array;
}

/** Records that the shard's state comes from another store. */
export interface ReplacedMeta {
  /**
   * The last entry included in the state when the transfer completed. 0 means that the transfer is incomplete, in which
   * case the stored state is unusable and the replica must not vote.
   */
  readonly index: number;
  /** The stores that may have a copy of the state. */
  readonly members: readonly ReplicaId[];
  /** Set while the staged state is being copied into place. A value that 0.2.0 stored never has it. */
  readonly staged?: StagedMeta;
}

export function encodeReplaced({ index, members, staged }: ReplacedMeta): Uint8Array {
  const out = new ByteWriter(64).u8(VERSION).u53(index).u16(members.length);
  for (const id of members) out.u53(id);
  if (staged !== undefined) out.u32(staged.parts).raw(staged.applied);
  return out.finish();
}

export function decodeReplaced(bytes: Uint8Array): ReplacedMeta {
  const input = openReader(bytes);
  const index = input.u53();
  const members = Array.from({ length: input.u16() }, () => input.u53() as ReplicaId);
  if (input.remaining === 0) return { index, members };
  return { index, members, staged: { parts: input.u32(), applied: input.rest() } };
}

function openReader(bytes: Uint8Array): ByteReader {
  const input = new ByteReader(bytes);
  const version = input.u8();
  invariant(version === VERSION, 'shard-meta.version-known', { version });
  return input;
}

/** Returns the number that selects a stored state's slots: it holds those that equal its shard number modulo the result. */
export function getModulus({ split }: AppliedMeta, initialShards: number): number {
  return split?.shards ?? initialShards;
}
