/**
 * Checks at compile time that each method of the engine's components is either delegated in a follower or listed here as
 * safe to run in one. A new method does not compile until you do one or the other.
 */
import type { Connection } from '../connection/connection.ts';
import type {
  EncryptedConversations,
  EncryptionAccess,
} from '../encrypted/encryption-interface.ts';
import type { Engine } from '../engine.ts';
import type { Markers } from '../local/markers.ts';
import type { MySettings } from '../local/my-settings.ts';
import type { Outbox } from '../outbox/outbox.ts';
import type { ResilientStore } from '../storage/resilient-store.ts';
import type { Sync } from '../sync/sync.ts';
import type { LeaderProxy } from './tabs-port.ts';

type MethodName<T> = keyof T &
  {
    [K in keyof T]-?: NonNullable<T[K]> extends (...args: never[]) => unknown ? K : never;
  }[keyof T];

/** The methods of `T` that are neither delegated nor local. */
type Unlisted<T, Delegate, Local extends MethodName<T>> = Exclude<
  MethodName<T>,
  keyof Delegate | Local
>;

/** These use local state, or components that have delegates. */
type FollowerEngine = Unlisted<
  Engine,
  LeaderProxy,
  | 'start'
  | 'stop'
  | 'takeOver'
  | 'signOut'
  | 'signOutAndNotify'
  | 'eraseMemory'
  | 'conversation'
  | 'openConversation'
  | 'openGroupDm'
  | 'direct'
  | 'createGroup'
  | 'list'
  | 'on'
  | 'me'
  | 'getLog'
  | 'localGroup'
  | 'mayWrite'
  | 'isReady'
  | 'trackTransfer'
  | 'call'
  | 'markRead'
  | 'checkRead'
  | 'rewindRead'
  | 'setTyping'
  | 'setSettings'
  | 'onTimelineOpen'
  | 'onTimelineClose'
  | 'updateFocus'
  | 'watch'
  | 'createDraft'
>;

/** A follower never starts its connection. `callWhenReady` and `untilReady` use the mirrored state. */
type FollowerConnection = Unlisted<
  Connection,
  LeaderProxy['connection'],
  | 'restore'
  | 'start'
  | 'stop'
  | 'reconnect'
  | 'caughtUp'
  | 'setUnavailable'
  | 'patchState'
  | 'callWhenReady'
  | 'untilReady'
  | 'trackTransfer'
  | 'request'
>;

/** The engine calls these only in the leader. */
type FollowerMarkers = Unlisted<
  Markers,
  unknown,
  'read' | 'onStored' | 'forget' | 'live' | 'lost' | 'stop'
>;

/** `apply` is local, and only the leader has connection events. */
type FollowerSettings = Unlisted<
  MySettings,
  LeaderProxy['settings'],
  'apply' | 'onOnline' | 'stop' | 'lost'
>;

/** All tabs share the databases. `writeCache` does nothing in a follower. */
type FollowerStore = Unlisted<
  ResilientStore,
  unknown,
  'open' | 'close' | 'claim' | 'readOwn' | 'readCache' | 'writeOwn' | 'writeCache' | 'wipe'
>;

/** A follower's own queue stays empty. */
type FollowerSync = Unlisted<
  Sync,
  LeaderProxy['sync'],
  | 'getUnwritten'
  | 'lost'
  | 'stop'
  | 'syncNow'
  | 'onStorageLost'
  | 'syncOne'
  | 'settled'
  | 'waitForList'
>;

/** A follower's outbox is never loaded or connected. Its getters read the mirror. */
type FollowerOutbox = Unlisted<
  Outbox,
  LeaderProxy['outbox'],
  | 'load'
  | 'stop'
  | 'insert'
  | 'requeue'
  | 'setPaused'
  | 'getRef'
  | 'getBody'
  | 'connected'
  | 'disconnected'
  | 'listed'
  | 'appeared'
>;

/** Only the leader transmits sends. */
type FollowerOutboxMachine = Unlisted<
  Outbox['machine'],
  LeaderProxy['outbox'],
  'step' | 'numberUnsaved' | 'getState' | 'isRewritable' | 'conversations' | 'nextTickMs'
>;

/** These run only in the leader, or need no keys of their own. */
type FollowerEncryption = Unlisted<
  EncryptedConversations,
  EncryptionAccess,
  | 'seal'
  | 'isPlain'
  | 'resolveMentions'
  | 'isVoid'
  | 'mustEncryptFiles'
  | 'start'
  | 'online'
  | 'stop'
  | 'intercept'
  | 'createGroup'
  | 'withoutKeys'
  | 'history'
>;

/** Must be empty. Otherwise, the compiler reports that `Follower` lacks these methods. */
export type UnlistedMethods = [
  FollowerEngine,
  FollowerConnection,
  FollowerMarkers,
  FollowerSettings,
  FollowerStore,
  FollowerSync,
  FollowerOutbox,
  FollowerOutboxMachine,
  FollowerEncryption,
][number];
