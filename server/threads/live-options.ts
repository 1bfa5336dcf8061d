/** Lists where each live setting is read, and builds the values that threads receive at startup and after a change. */
import type { Config, LiveName } from '../../platform/config/config-table.ts';
import { pick, type ConnectionSlice } from '../../platform/config/config-slices.ts';
import type { CommonGatewayOptions } from './gateway-thread.ts';
import type { StoreThreadOptions } from './store-host.ts';

/** The copies of settings that other threads keep, with the names that each contains. */
interface Copies {
  gateway: keyof ConnectionSlice;
  store: keyof StoreThreadOptions['limits'];
  shard: keyof StoreThreadOptions['settings'] | 'groupMembersMax';
}
type CopyOf<N> = { [C in keyof Copies]: N extends Copies[C] ? C : never }[keyof Copies];

/** Threads read their top-level options only once, so those settings cannot be live. */
type ReaderOf<N> = N extends keyof CommonGatewayOptions | keyof StoreThreadOptions
  ? never
  : N extends Copies[keyof Copies]
    ? CopyOf<N>
    : 'main';

/** The main thread always sees current values. It also recomputes the enabled features after every change. */
const READERS = {
  requestRate: 'gateway',
  rateLimits: 'gateway',
  spamProtection: 'gateway',
  channelCreators: 'gateway',
  channelMentions: 'gateway',
  historyMs: 'store',
  undeliveredMs: 'store',
  groupMembersMax: 'shard',
  channelMembersMax: 'shard',
  editWindowMs: 'shard',
  featuresOff: 'main',
  encryptByDefault: 'main',
  forwardSecrecy: 'main',
  vaultBytesMax: 'main',
  mediaFileBytesMax: 'main',
  mediaUserBytesMax: 'main',
  mediaTotalBytesMax: 'main',
  mediaTypes: 'main',
  mediaRetentionMs: 'main',
  signup: 'main',
  signupCheck: 'main',
  workspaceType: 'main',
  termsUrl: 'main',
  privacyUrl: 'main',
  mailNotifications: 'main',
  mailNotificationDelayMs: 'main',
  oidcChatGroups: 'main',
  auditMs: 'main',
  applicationWorkRate: 'main',
  loginFailuresMax: 'main',
  loginWindowMs: 'main',
} satisfies { [N in LiveName]: ReaderOf<N> };

export function pickLive<C extends keyof Copies>(config: Config, copy: C) {
  const readers: Record<string, string> = READERS;
  const isCopied = (name: string): name is LiveName & Copies[C] => readers[name] === copy;
  return pick(config, Object.keys(readers).filter(isCopied));
}

export function getLiveStoreOptions(config: Config) {
  const { groupMembersMax: membersMax, ...settings } = pickLive(config, 'shard');
  return { limits: pickLive(config, 'store'), settings: { ...settings, membersMax } };
}
