/**
 * Lists the methods of each component that a follower leaves unchanged. A follower must replace every other method, so
 * a new method does not compile until you forward it or list it here.
 */
import type { Connection } from '../connection/connection.ts';
import type { EndToEnd } from '../e2ee/e2ee-interface.ts';
import type { EncryptedConversations } from '../encrypted/encryption-interface.ts';
import type { Engine } from '../engine.ts';
import type { Markers } from '../local/markers.ts';
import type { MySettings } from '../local/my-settings.ts';
import type { Outbox } from '../outbox/outbox.ts';
import type { ResilientStore } from '../storage/resilient-store.ts';
import type { Sync } from '../sync/sync.ts';

type MethodName<T> = keyof T &
  {
    [K in keyof T]-?: NonNullable<T[K]> extends (...args: never[]) => unknown ? K : never;
  }[keyof T];

type ReplaceAllBut<T, Unchanged extends MethodName<T>> = Partial<Omit<T, Unchanged>> &
  Required<Pick<T, Exclude<MethodName<T>, Unchanged>>>;

/** These use local state, or components whose methods are replaced. */
export type FollowerEngine = ReplaceAllBut<
  Engine,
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
  | 'watch'
  | 'createDraft'
>;

/** A follower never starts its connection. `callWhenReady` and `untilReady` use the mirrored state. */
export type FollowerConnection = ReplaceAllBut<
  Connection,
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

/** Only the leader has the connection and sync events that trigger these. */
export type FollowerMarkers = ReplaceAllBut<
  Markers,
  'onStored' | 'forget' | 'live' | 'lost' | 'stop'
>;

/** `apply` is local, and only the leader has connection events. */
export type FollowerSettings = ReplaceAllBut<MySettings, 'apply' | 'onOnline' | 'stop' | 'lost'>;

/** All tabs share the databases. */
export type FollowerStore = ReplaceAllBut<
  ResilientStore,
  'open' | 'close' | 'claim' | 'readOwn' | 'readCache' | 'writeOwn' | 'wipe'
>;

/** A follower's own queue stays empty. */
export type FollowerSync = ReplaceAllBut<
  Sync,
  'getUnwritten' | 'lost' | 'stop' | 'syncNow' | 'onStorageLost' | 'syncOne' | 'settled'
>;

/** A follower's outbox is never loaded or connected. Its getters read the mirror. */
export type FollowerOutbox = ReplaceAllBut<
  Outbox,
  | 'load'
  | 'stop'
  | 'insert'
  | 'requeue'
  | 'getRef'
  | 'getBody'
  | 'connected'
  | 'disconnected'
  | 'listed'
  | 'appeared'
>;

/** Only the leader transmits sends. */
export type FollowerOutboxMachine = ReplaceAllBut<
  Outbox['machine'],
  'step' | 'numberUnsaved' | 'getState' | 'isRewritable' | 'conversations' | 'nextTickMs'
>;

/** These need no stored keys. */
export type FollowerKeys = ReplaceAllBut<EndToEnd, 'connect' | 'conversations' | 'newLinkCode'>;

/** These run only in the leader, or need no keys of their own. */
export type FollowerEncryption = ReplaceAllBut<
  EncryptedConversations,
  | 'seal'
  | 'isPlain'
  | 'resolveMentions'
  | 'isVoid'
  | 'mustEncryptFiles'
  | 'start'
  | 'online'
  | 'open'
  | 'stop'
  | 'intercept'
  | 'createGroup'
  | 'withoutKeys'
  | 'history'
>;
