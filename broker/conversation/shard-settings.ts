/**
 * The configuration that `apply` depends on. It comes from entries in the shard's own log, never from a file or a flag.
 * It is stored as a special kind of header under the entry's key. Version 1 of the on-disk format starts with a u8
 * version, a u8 kind (always 3) and two zero bytes. The fields follow in the order written below. The list of holds,
 * the cluster map and the channel size limit come last, and are omitted if they are empty and nothing follows them.
 */
import { ByteReader, ByteWriter, EMPTY } from '../../core/bytes.ts';
import type { ShardSettingsCommand } from '../../core/commands/command.ts';
import { invariant } from '../../core/invariant.ts';
import { HEADER_KIND } from './header.ts';
import { FEATURE_LEVEL } from './features.ts';

const SETTINGS_VERSION = 1;

export interface ShardSettings {
  /** 16 bytes. */
  readonly clusterId: Uint8Array;
  readonly epoch: number;
  readonly membersMax: number;
  /** Undefined for the default. */
  readonly channelMembersMax?: number | undefined;
  readonly editWindowMs: number;
  readonly editsMax: number;
  readonly featureLevel: number;
  /** 32 bytes. */
  readonly hashKey: Uint8Array;
  /** The raw IDs of the users and conversations that are on hold, concatenated (holds.ts). */
  readonly held: Uint8Array;
  /** The encoded cluster map (broker/placement). Empty in all shards but the first. */
  readonly clusterMap: Uint8Array;
}

/** The defaults from the contract. They are used until the shard's first settings entry is applied. */
export const DEFAULT_SETTINGS: ShardSettings = {
  clusterId: new Uint8Array(16),
  epoch: 0,
  membersMax: 500,
  editWindowMs: 48 * 3_600_000,
  editsMax: 100,
  featureLevel: 0,
  hashKey: new Uint8Array(32),
  held: EMPTY,
  clusterMap: EMPTY,
};

/** A settings command does not include the holds or the cluster map, so both are preserved. */
export function toShardSettings(
  command: ShardSettingsCommand,
  { held, clusterMap }: ShardSettings,
): ShardSettings {
  invariant(command.hashKey.length === 32, 'shard-settings.key-length', {
    length: command.hashKey.length,
  });
  return {
    clusterId: command.clusterId.slice(),
    epoch: command.epoch,
    membersMax: command.membersMax,
    ...(command.channelMembersMax !== undefined &&
      command.featureLevel >= FEATURE_LEVEL.channelRules && {
        channelMembersMax: command.channelMembersMax,
      }),
    editWindowMs: command.editWindowMs,
    editsMax: command.editsMax,
    featureLevel: command.featureLevel,
    hashKey: command.hashKey.slice(),
    held,
    clusterMap,
  };
}

export function isShardSettings(value: Uint8Array): boolean {
  return value[0] === SETTINGS_VERSION && value[1] === HEADER_KIND.shardSettings;
}

export function encodeShardSettings(settings: ShardSettings): Uint8Array {
  const out = new ByteWriter(112).u8(SETTINGS_VERSION).u8(HEADER_KIND.shardSettings).u16(0);
  out.raw(settings.clusterId).u53(settings.epoch).u32(settings.membersMax);
  out.u53(settings.editWindowMs).u32(settings.editsMax).u32(settings.featureLevel);
  out.bytes(settings.hashKey);
  if (settings.channelMembersMax !== undefined)
    return out
      .bytes(settings.held)
      .bytes(settings.clusterMap)
      .u32(settings.channelMembersMax)
      .finish();
  if (settings.clusterMap.length > 0)
    return out.bytes(settings.held).bytes(settings.clusterMap).finish();
  return (settings.held.length === 0 ? out : out.bytes(settings.held)).finish();
}

export function decodeShardSettings(value: Uint8Array): ShardSettings {
  invariant(isShardSettings(value), 'shard-settings.known', { length: value.length });
  const input = new ByteReader(value, 4);
  return {
    clusterId: input.raw(16).slice(),
    epoch: input.u53(),
    membersMax: input.u32(),
    editWindowMs: input.u53(),
    editsMax: input.u32(),
    featureLevel: input.u32(),
    hashKey: input.bytes().slice(),
    held: input.remaining === 0 ? EMPTY : input.bytes().slice(),
    clusterMap: input.remaining === 0 ? EMPTY : input.bytes().slice(),
    ...(input.remaining === 0 ? {} : { channelMembersMax: input.u32() }),
  };
}
