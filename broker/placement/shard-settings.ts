/**
 * The configuration settings that `apply` depends on. They are stored as a log entry so that all replicas use the same
 * values when they apply entries. Every shard's log starts with this entry, and it is proposed again whenever the
 * configuration changes. The cluster ID, epoch and hash key always keep the values from the first entry.
 */
import { sameBytes } from '../../core/bytes.ts';
import { COMMAND_KIND, NO_ID, type ShardSettingsCommand } from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { ID_BYTES } from '../../core/ids.ts';
import { invariant } from '../../core/invariant.ts';
import { CHANNEL_MEMBERS_DEFAULT, CHANNEL_RULES_LEVEL } from '../../core/rules/channel-rules.ts';

export type ShardSettings = Omit<ShardSettingsCommand, 'kind' | 'timeMs' | 'key' | 'caller'>;
/** The settings that come from a node's configuration. */
export type ConfiguredSettings = Pick<
  ShardSettings,
  'membersMax' | 'channelMembersMax' | 'editWindowMs' | 'editsMax'
>;

/**
 * Returns the key for a shard's settings entry and for the header unit that the settings are flushed to. The key maps
 * to a slot that the shard owns, and its other bytes are all zero, so it cannot collide with a conversation ID.
 */
export function getSettingsKey(shard: number): Uint8Array {
  const key = new Uint8Array(ID_BYTES);
  key[14] = shard >>> 8;
  key[15] = shard & 255;
  return key;
}

/** Returns the entry's payload, without a timestamp. */
export function encodeSettingsCommand(shard: number, settings: ShardSettings): Uint8Array {
  return encodeCommand({
    kind: COMMAND_KIND.shardSettings,
    timeMs: 0,
    key: getSettingsKey(shard),
    caller: NO_ID,
    ...settings,
  });
}

/** Returns true if the shard's settings match the configuration. */
export function isConfigured(wanted: ConfiguredSettings, applied: ConfiguredSettings): boolean {
  return (
    wanted.membersMax === applied.membersMax &&
    (wanted.channelMembersMax ?? CHANNEL_MEMBERS_DEFAULT) ===
      (applied.channelMembersMax ?? CHANNEL_MEMBERS_DEFAULT) &&
    wanted.editWindowMs === applied.editWindowMs &&
    wanted.editsMax === applied.editsMax
  );
}

/** Returns the settings to propose, or undefined if the applied settings are up to date. Fails if the disk belongs to another cluster. */
export function getSettingsUpdate(
  wanted: ShardSettings,
  applied: ShardSettings | undefined,
): ShardSettings | undefined {
  if (applied === undefined) return wanted;
  invariant(sameBytes(wanted.clusterId, applied.clusterId), 'placement.same-cluster');
  const featureLevel = Math.max(wanted.featureLevel, applied.featureLevel);
  const next = { ...wanted, featureLevel, epoch: applied.epoch, hashKey: applied.hashKey };
  // The shard would ignore the limit, so it would be proposed forever.
  if (featureLevel < CHANNEL_RULES_LEVEL) delete next.channelMembersMax;
  return isConfigured(next, applied) && featureLevel === applied.featureLevel ? undefined : next;
}
