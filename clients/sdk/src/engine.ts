/** The running client. Owns its components and routes events between them. tabs/lifecycle.ts decides when it runs. */
import { Account } from './account.ts';
import { announce, emitSyncEvents, announceFrame } from './announce.ts';
import { CACHE_BYTES_MAX } from './sync/cache-pages.ts';
import { expectResource } from './sync/expect-resource.ts';
import type { ClientOptions, Events } from './client-interface.ts';
import type { ListQuery } from './conversation-interface.ts';
import { Connection } from './connection/connection.ts';
import type { Derived } from './store.ts';
import { createPlaintextPort } from './protocol/content-port.ts';
import type { ConversationId, Ready, Sequence, UserId } from './protocol/contract.ts';
import { LiveConversation } from './views/conversation.ts';
import type { ConversationLog } from './log/conversation-log.ts';
import type { SettingsPatch } from './local/settings-patch.ts';
import type { ViewContext, OpenTimeline } from './views/view-context.ts';
import { LocalDirects } from './local/local-directs.ts';
import { SavedDraft } from './local/draft.ts';
import { Emitter } from './emitter.ts';
import { checkSession, isRevocation, type WipeScope } from './erasure/check-session.ts';
import { releaseDraftTarget } from './erasure/draft-targets.ts';
import { deletePhotoCache } from './media/photo-cache.ts';
import {
  checkUncachedConversations,
  dropExpiredChanges,
  dropUnsentData,
} from './erasure/unsent-data.ts';
import { ClientError } from './protocol/errors.ts';
import { Focus } from './local/focus.ts';
import { GroupCreator } from './local/group-creator.ts';
import { ExpiryScheduler } from './sync/expiry-scheduler.ts';
import { History } from './sync/history.ts';
import { type HostPort, platformHost } from './host.ts';
import { directConversationId, keyedConversationId } from './protocol/ids.ts';
import { Lifecycle } from './tabs/lifecycle.ts';
import type { FirstScreen, LoadedCache } from './tabs/load-cache.ts';
import { type LiveListWindow, createListSource } from './views/list-window.ts';
import { LostMessages } from './local/lost-messages.ts';
import type { Encrypted } from './encrypted-interface.ts';
import type {
  EncryptedConversations,
  EncryptionAccess,
  ReadRange,
} from './encrypted/encryption-interface.ts';
import { getExpireTimeMs } from './log/expiry.ts';
import { Markers } from './local/markers.ts';
import type { MessageBatch } from './log/message-batch.ts';
import { MySettings } from './local/my-settings.ts';
import { createOutbox } from './create-outbox.ts';
import type { Outbox } from './outbox/outbox.ts';
import { CurrentUser } from './people/current-user.ts';
import { type LocalGroup, LocalState } from './local/local-state.ts';
import { MarkedUnread } from './views/marked-unread.ts';
import { UserStore } from './people/users.ts';
import type { Reason } from '../../../core/portable/reasons.ts';
import { ResilientStore } from './storage/resilient-store.ts';
import { FirstScreenCache } from './storage/first-screen-cache.ts';
import { memoryStore } from './storage/memory.ts';
import { Sync } from './sync/sync.ts';
import type { SyncOutcome } from './sync/sync-machine.ts';
import { resolveTransports } from './connection/transports.ts';
import type { LeaderProxy, TabGroup } from './tabs/tabs-port.ts';
import { type UnreadCounts, Views } from './views/views.ts';
import type { Method } from './protocol/server-calls.ts';
import type { MethodRequests, MethodResponses } from './protocol/methods.ts';
import { readWire } from './protocol/read-wire.ts';

/** A connection can look ready long after the network is gone, which must not delay a sign-out. */
const REVOKE_MS_MAX = 2_000;

/** The engine's private components, which leading and following tabs need. */
export interface EngineInternals {
  readonly engine: Engine;
  readonly options: ClientOptions;
  readonly store: ResilientStore;
  readonly views: Views;
  readonly events: Emitter;
  readonly settings: MySettings;
  readonly directs: LocalDirects;
  readonly markers: Markers;
  /** This tab's own encryption layer, which has no keys while the tab follows. */
  readonly sealed: EncryptedConversations | undefined;
  getSync(): Sync;
  /** Adds the logs that are not known yet, and applies the unconfirmed read markers and settings to all of them. */
  loadLogs(logs: readonly ConversationLog[]): void;
  createOutbox(former: Pick<Outbox, 'refs'>): Outbox;
  /** Makes the engine run as the owner, with data that has already been loaded. */
  resume(outbox: Outbox, logs: readonly ConversationLog[], loaded: LoadedCache): void;
}

export class Engine implements ViewContext {
  readonly host: HostPort;
  readonly url: string;
  readonly connection: Connection;
  readonly people: UserStore;
  readonly myself: CurrentUser;
  readonly history: History;
  readonly expiry: ExpiryScheduler;
  readonly markedUnread: MarkedUnread = new MarkedUnread();
  readonly unread: Derived<UnreadCounts>;
  readonly encrypted: Encrypted | undefined;
  readonly tabs: TabGroup | undefined;
  outbox: Outbox;
  readonly #options: ClientOptions;
  readonly media: ClientOptions['media'];
  readonly #store: ResilientStore;
  readonly #own: LocalState;
  readonly #sealed: EncryptedConversations | undefined;
  readonly account: Account;
  readonly #markers: Markers;
  readonly focus: Focus;
  readonly groups: GroupCreator;
  readonly #directs: LocalDirects;
  readonly #settings: MySettings;
  readonly #views: Views;
  readonly #lostMessages: LostMessages;
  readonly #events = new Emitter();
  readonly #plain = createPlaintextPort((id) => this.getLog(id)?.resource.encryption === 'mls');
  readonly #cache: FirstScreenCache;
  readonly #lifecycle: Lifecycle;
  #sync: Sync;
  /** Set while the data of an ended session is being removed. Never rejects. */
  #cleanup: Promise<void> | undefined;
  /** The last of the wipes and stops during a cleanup, which run one at a time. Never rejects. */
  #cleanupStep: Promise<void> = Promise.resolve();
  #isSigningOut = false;
  /** True while this tab owns the cache and has loaded all of its conversations. */
  #isSyncing = false;

  constructor(options: ClientOptions) {
    this.#options = options;
    this.media = options.media;
    this.url = options.url;
    this.host = options.host ?? platformHost();
    this.#store = new ResilientStore(options.store ?? memoryStore(), {
      onLost: () => this.#onStorageLost(),
      onFenced: () => this.#lifecycle.becomePassive(),
      isCacheReadOnly: () => this.tabs?.isFollowing,
      onCacheWrite: (puts) => this.media?.follow?.(puts),
    });
    this.#own = new LocalState(this.#store, () => this.tabs?.session?.sharing);
    this.account = new Account(this.#own, options);
    this.connection = this.#createConnection();
    this.expiry = new ExpiryScheduler(this.host, this.#store, {
      isReady: () => this.isReady(),
      reconnect: () => this.connection.reconnect(),
    });
    this.expiry.subscribe((nowMs) => this.#expire(nowMs));
    this.people = new UserStore({
      store: this.#store,
      host: this.host,
      server: this,
      onScreen: () => this.#views.people(this.account.user.isWatched ? [this.me()] : []),
      changed: (id) => this.#onUserChange(id),
    });
    this.myself = new CurrentUser(this.account.user, this.people, this);
    this.#markers = new Markers(this.host, {
      getLog: (id) => this.getLog(id),
      getLogs: () => this.#sync.machine.logs.values(),
      checkRead: (id, through, report) =>
        this.checkRead(
          id,
          { after: this.getLog(id)?.receipts.reported.read ?? 0, through },
          report,
        ),
      notify: (frame) => this.connection.notify(frame),
    });
    this.focus = new Focus(this.host, (frame) => this.connection.notify(frame));
    this.groups = this.#createGroupCreator();
    this.#directs = new LocalDirects(this.host, this.#own, {
      client: this,
      adopt: (log) => this.#sync.machine.adopt(log),
    });
    this.#settings = new MySettings(this.host, this.#own, {
      client: this,
      expectResource: () => expectResource(() => this.#sync),
      onUnmuted: (id) => this.#views.changed(id),
      hidden: (conversationId, hiding) => this.#sync.push({ is: 'hidden', conversationId, hiding }),
    });
    this.#views = new Views(
      (id) => new LiveConversation(this, id, this.createDraft(id)),
      () => this.#sync.machine.unread(this.host.nowMs()),
    );
    this.#lostMessages = new LostMessages(this, this.#own, this.#markers, this.#views);
    this.unread = this.#views.unread;
    this.markedUnread.marks.subscribe(() => this.#views.refreshAll());
    this.#sealed = options.e2ee?.conversations(options.e2ee, {
      client: this,
      store: this.#store,
      sync: () => this.#sync,
      getKeysDelegate: () => this.#proxy?.keys,
      refreshViews: () => this.#views.refreshAll(),
      arrived: (arrived) => {
        this.tabs?.leader?.onArrived(arrived);
        announce(this, this.#events, arrived);
      },
    });
    this.encrypted = this.#sealed && this.#createEncrypted(this.#sealed);
    this.#cache = new FirstScreenCache(this.#store, this);
    this.outbox = this.#createOutbox(undefined);
    this.#sync = this.#createSync();
    this.history = new History(this.#store, {
      client: this,
      sync: () => this.#sync,
      entry: (key) => this.outbox.entries.entry(key),
      onRow: (row) => {
        if (row.senderUserId === this.me()) this.outbox.appeared(row);
      },
    });
    this.tabs = options.locks?.tryTake && options.tabs?.(this.#getInternals() as never);
    this.#lifecycle = this.#createLifecycle();
    this.connection.state.subscribe(() => this.#views.refreshLists());
    this.on('deleted', ({ conversationId }) => this.#onDeleted(conversationId));
    this.on('erased', ({ conversationId }) => this.#dropUnsent(conversationId));
    // Only the tab that owns the cache writes to it, but every tab holds files in memory.
    this.on('erased', ({ conversationId: id, sequences }) =>
      this.media?.follow?.(sequences.map((each) => ({ table: 'messages', key: [id, each] }))),
    );
    // A send that was in flight during a deletion can be canceled only after it has failed.
    this.on('failed', ({ conversationId }) =>
      queueMicrotask(() => this.#dropUnsent(conversationId)),
    );
  }

  get sealed(): EncryptionAccess | undefined {
    return this.#proxy?.encryption ?? this.#sealed;
  }

  /** Defined while this tab follows another. */
  get #proxy(): LeaderProxy | undefined {
    return this.tabs?.session?.follower;
  }

  /** Applications keep the result while the tab changes its role. */
  #createEncrypted(own: EncryptedConversations): Encrypted {
    return {
      inUse: own.inUse,
      createGroup: (group) => own.createGroup(group),
      withoutKeys: (users) => own.withoutKeys(users),
      history: () => own.history(),
      isEncrypted: (id) => (this.sealed ?? own).isEncrypted(id),
      prepareSearch: () => this.sealed?.prepareSearch(),
    };
  }

  #createConnection(): Connection {
    return new Connection(
      {
        url: this.#options.url,
        transports: resolveTransports(this.#options.transports),
        host: this.host,
        store: this.#store,
        credential: (...args) => this.account.credential(...args),
        getDelegate: () => this.#proxy?.connection,
      },
      {
        resume: () => this.#sync.machine.resume(new Set(this.#views.open())),
        ready: (ready) => this.#onReady(ready),
        onPush: (frames) => {
          this.tabs?.leader?.onFrames(frames);
          for (const frame of this.focus.consumePresence(this.people.onFrames(frames))) {
            if (frame.hint === undefined) this.#sync.push({ is: 'frame', frame });
            announceFrame(this.#events, frame);
          }
        },
        onResult: (method, result) => this.tabs?.leader?.onResult(method, result),
        lost: () => this.#onDisconnect(),
        signedOut: (reason) => this.#onSessionEnd(reason),
        replaced: () => this.#lifecycle.becomePassive(),
      },
    );
  }

  #getInternals(): EngineInternals {
    return {
      engine: this,
      options: this.#options,
      store: this.#store,
      views: this.#views,
      events: this.#events,
      settings: this.#settings,
      directs: this.#directs,
      markers: this.#markers,
      sealed: this.#sealed,
      getSync: () => this.#sync,
      loadLogs: (logs) => this.#loadLogs(logs),
      createOutbox: (former) => this.#createOutbox(former),
      resume: (outbox, logs, loaded) => {
        this.outbox = outbox;
        this.#sync = this.#createSync();
        this.#loadLogs(logs);
        this.#onRunning();
        this.#onLoaded(loaded);
        this.#views.onTakeover();
      },
    };
  }

  start(): Promise<void> {
    return this.#cleanup?.then(() => this.start()) ?? this.#lifecycle.start();
  }

  async stop(): Promise<void> {
    this.#views.stop();
    if (!this.#cleanup) return this.#lifecycle.stop();
    // The store closes without waiting for the network, because the application may soon give it to another client.
    try {
      await this.#queueStep(() => this.#lifecycle.stop());
    } finally {
      await this.#cleanup;
    }
  }

  async takeOver(): Promise<void> {
    await this.#lifecycle.takeOver(this.me());
  }

  async signOut(wipe: boolean): Promise<void> {
    const announceSignOut = this.tabs?.session?.beginSignOut();
    this.#isSigningOut = true;
    if (this.isReady()) await this.#revokeSession();
    announceSignOut?.();
    if (this.#cleanup) await this.#cleanup;
    await (wipe ? this.#wipe('all') : this.stop()).finally(() => (this.#isSigningOut = false));
  }

  /** Used for a sign-out that did not start at this client, whose application must therefore be notified. */
  signOutAndNotify(): Promise<void> {
    return this.signOut(true).finally(() => this.#onRemoteSignOut());
  }

  eraseMemory(): void {
    this.#views.eraseAll();
    this.people.erase();
    this.media?.clearCache?.();
  }

  #revokeSession(): Promise<void> {
    return new Promise((resolve) => {
      const cancel = this.host.after(REVOKE_MS_MAX, resolve);
      this.call('Auth.RevokeSession', { sessionId: 'current' })
        .finally(cancel)
        .then(
          () => resolve(),
          () => resolve(),
        );
    });
  }

  #onSessionEnd(reason: Reason): void {
    if (!this.#isSigningOut)
      this.#cleanup ??= this.#cleanUpSession(reason).finally(() => (this.#cleanup = undefined));
    this.#events.emit('signedOut', { reason });
  }

  /** A revocation keeps the keys, because a password reset can revoke the only device that has them. */
  async #cleanUpSession(reason: Reason): Promise<void> {
    // The `wiped` event reports a failure.
    if (isRevocation(reason)) this.#cleanupStep = this.#wipe('cache').catch(() => undefined);
    if ((await checkSession(this.host, { url: this.url, userId: this.me() })) === 'all') {
      await this.#queueStep(() => this.#wipe('all')).catch(() => undefined);
      this.connection.stop(reason);
    }
    await this.#cleanupStep;
  }

  #queueStep(run: () => Promise<void>): Promise<void> {
    const step = this.#cleanupStep.then(run);
    this.#cleanupStep = step.catch(() => undefined);
    return step;
  }

  async #wipe(scope: WipeScope): Promise<void> {
    let isComplete = false;
    try {
      this.eraseMemory();
      await (scope === 'all' ? this.#wipeAll() : this.#wipeCache());
      isComplete = true;
    } finally {
      await deletePhotoCache();
      this.#views.refreshAll();
      this.#events.emit('wiped', { scope, isComplete });
    }
  }

  async #wipeAll(): Promise<void> {
    this.#views.stop();
    try {
      await this.#lifecycle.stopAndWipe(this.me());
    } finally {
      await this.media?.wipe();
    }
  }

  /** The outbox keeps running, so that a message that is written before the next sign-in is stored. */
  async #wipeCache(): Promise<void> {
    await this.#sealed?.stop();
    await this.#sync.stop();
    await this.#cache.flush();
    this.#sync = this.#createSync();
    // The last batch may have added rows.
    await this.#store.wipe('cache').finally(() => this.eraseMemory());
  }

  #onDeleted(id: ConversationId): void {
    this.#dropUnsent(id);
    // Files are not cached by conversation. The others are downloaded again when they are shown.
    this.media?.clearCache?.();
    void deletePhotoCache();
  }

  #dropUnsent(id: ConversationId): void {
    if (this.#lifecycle.isPassive) return;
    dropUnsentData(this, this.getLog(id));
    dropExpiredChanges(this, id).catch(() => undefined);
  }

  #createLifecycle(): Lifecycle {
    const { url, locks } = this.#options;
    return new Lifecycle({
      store: this.#store,
      own: this.#own,
      credential: () => this.#options.credential('start'),
      host: this.host,
      locks,
      tabs: this.tabs,
      expiry: this.expiry,
      lockName: (userId) => `parley:${url}:${userId}`,
      hooks: {
        onIdentified: (userId) => this.account.user.set({ userId }),
        shelf: (first) => this.#onFirstScreen(first),
        loadOutbox: () => this.outbox.load().then(() => this.tabs?.takeQueued()),
        onRunning: () => this.#onRunning(),
        onLogs: (logs) => this.#loadLogs(logs),
        onLoaded: (loaded) => this.#onLoaded(loaded),
        onPassive: () => this.#onPassive(),
        halt: () => this.#halt(undefined).then(() => this.tabs?.queueUnsaved(this.outbox)),
        onReset: () => {
          this.outbox = this.#createOutbox(this.outbox);
          this.#sync = this.#createSync();
        },
        onTakeover: () => this.#views.onTakeover(),
        signedOut: () => this.#onRemoteSignOut(),
      },
    });
  }

  #onFirstScreen(first: FirstScreen | undefined): void {
    if (first === undefined) return;
    this.account.user.set(first.user);
    this.people.restore(first.people ?? []);
    this.#loadLogs(first.logs);
  }

  #onRunning(): void {
    // This must run after the outbox is loaded, because pausing sends to a group creates outbox lanes, which need the
    // outbox ID.
    this.groups.adoptAll();
    this.#directs.adoptAll();
    this.#sealed?.start();
    this.connection.patchState({ saved: this.#store.isSaved, readOnly: false, passive: false });
    this.#views.refreshAll();
  }

  #loadLogs(logs: readonly ConversationLog[]): void {
    this.#sync.machine.load(logs);
    for (const { id } of logs) {
      const read = this.#own.reads.get(id);
      if (read !== undefined) this.getLog(id)?.read(read);
      this.#settings.apply(id);
      this.#directs.changed(id);
      this.expiry.watch([this.getLog(id)?.resource.lastMessage]);
    }
  }

  #expire(nowMs: number): void {
    for (const { resource } of this.#sync.machine.logs.values()) {
      const timeMs = getExpireTimeMs(resource.lastMessage);
      if (timeMs > nowMs) this.expiry.schedule(timeMs);
    }
    if (this.#isSyncing) this.#sync.push({ is: 'due' });
    // A follower gets the leader's changes, and must not remove a message that the leader keeps.
    else if (!this.#proxy)
      for (const erased of this.#views.expire(nowMs)) this.#events.emit('erased', erased);
    else this.#views.refreshLists();
  }

  #onLoaded(loaded: LoadedCache): void {
    this.people.load(loaded.users, loaded.contacts);
    for (const id of this.outbox.machine.conversations())
      this.#directs.adoptFrom(this.outbox.machine.getEntries(id)[0]);
    this.#sync.machine.resumeFrom(loaded.syncToken);
    this.#views.refreshAll();
    this.connection.restore(loaded.transports);
    if (!this.mayWrite()) return;
    for (const log of this.#sync.machine.logs.values()) dropUnsentData(this, log);
    this.#isSyncing = !this.#proxy;
    this.expiry.schedule(0);
    this.connection.start();
    this.tabs?.lead();
  }

  #onPassive(): Promise<void> {
    this.connection.patchState({ readOnly: true, passive: true });
    const halted = this.#halt('REPLACED');
    this.expiry.schedule(0);
    this.tabs?.resign(halted);
    this.#events.emit('replaced', {});
    return halted;
  }

  /** Called when the user has signed out in another tab and removed the local data. This tab stops showing that data. */
  #onRemoteSignOut(): void {
    this.connection.stop('SESSION_REVOKED');
    this.connection.patchState({ readOnly: false, passive: false });
    this.eraseMemory();
    this.#views.refreshAll();
    this.#events.emit('signedOut', { reason: 'SESSION_REVOKED' });
  }

  /** Stops all activity but keeps the visible state. */
  async #halt(reason: Reason | undefined): Promise<void> {
    this.#isSyncing = false;
    this.connection.stop(reason);
    this.people.stop();
    this.focus.stop();
    this.groups.stop();
    this.#settings.stop();
    await this.outbox.stop();
    await this.#sealed?.stop();
    await this.#sync.stop();
    // Stop marker reporting only after stopping the sync, because the sync passes its last batch to the marker
    // reporter.
    this.#markers.stop();
    await this.#cache.flush();
    await this.#own.waitForWrites();
  }

  #onStorageLost(): void {
    // The stored data is no longer readable, so mark all of it as holes to be refetched from the server.
    this.#sync.onStorageLost();
    this.connection.patchState({ saved: false });
    this.#views.refreshAll();
  }

  conversation(id: ConversationId): LiveConversation {
    return this.#views.conversation(id);
  }

  async openConversation(key: string): Promise<LiveConversation> {
    this.#assertStarted();
    const id = keyedConversationId(this.me(), key);
    if (!this.getLog(id)?.resource.me?.role) {
      const request = { conversationId: `key:${key}` };
      const onResponse = expectResource(() => this.#sync);
      onResponse(await this.callWhenReady('Conversations.Get', request));
      await this.#sync.waitForQueue();
    }
    return this.conversation(id);
  }

  async openGroupDm(userIds: readonly UserId[]): Promise<LiveConversation> {
    this.#assertStarted();
    const onResponse = expectResource(() => this.#sync);
    // A cached conversation with these members can be a larger one that somebody left and can rejoin.
    const resource = await this.callWhenReady('Conversations.OpenGroupDm', {
      userIds,
    });
    onResponse(resource);
    await this.#sync.waitForQueue();
    return this.conversation(resource.conversationId);
  }

  #listGroupDms(member: UserId): ConversationLog[] {
    return [...this.#sync.machine.logs.values()].filter(
      ({ resource }) =>
        resource.memberUserIds?.includes(member) || resource.removedUserIds?.includes(member),
    );
  }

  direct(peer: UserId): LiveConversation {
    this.#assertStarted();
    return this.conversation(this.#directs.open(peer));
  }

  createGroup(group: Parameters<GroupCreator['create']>[0]): LiveConversation {
    this.#assertStarted();
    if (!this.mayWrite()) throw new ClientError('REPLACED', 'another client instance took over');
    return this.conversation(this.groups.create(group));
  }

  #assertStarted(): void {
    if (this.me() === '') throw new ClientError('TOKEN_INVALID', 'start the client first');
  }

  list(query: ListQuery): LiveListWindow {
    const source = createListSource({
      own: this.#own,
      people: this.people,
      connection: this.connection.state,
      outbox: () => this.outbox,
      logs: () => this.#sync.machine.logs.values(),
      me: () => this.me(),
    });
    return this.#views.list({ ...source, unlisted: this.#options.unlisted }, query);
  }

  on<E extends keyof Events>(event: E, fn: (x: Events[E]) => void): () => void {
    return this.#events.on(event, fn);
  }

  get own(): LocalState {
    return this.#own;
  }

  me(): UserId {
    return this.account.userId;
  }

  getLog(id: ConversationId): ConversationLog | undefined {
    return this.#sync.machine.logs.get(id);
  }

  localGroup(id: ConversationId): LocalGroup | undefined {
    return this.#own.groups.get(id);
  }

  mayWrite(): boolean {
    return !this.#lifecycle.isPassive || this.tabs?.isFollowing === true;
  }

  isReady(): boolean {
    return this.connection.isReady;
  }

  trackTransfer<T>(transfer: Promise<T>): Promise<T> {
    return this.connection.trackTransfer(transfer);
  }

  call<M extends Method>(method: M, request: MethodRequests[M]): Promise<MethodResponses[M]> {
    return this.connection.call(method, request);
  }

  callWhenReady<M extends Method>(
    method: M,
    request: MethodRequests[M],
  ): Promise<MethodResponses[M]> {
    const answer =
      this.#proxy?.callWhenReady(method, request) ??
      (this.#sealed ?? this.#plain).intercept(method, request);
    return (
      answer?.then((json) => readWire(method, json)) ??
      this.connection.callWhenReady(method, request)
    );
  }

  syncNow(id: ConversationId): void {
    if (this.#proxy) this.#proxy.syncNow(id);
    else if (this.getLog(id)?.owesSync === true) this.#sync.syncNow(id);
  }

  markRead(id: ConversationId, sequence: Sequence): void {
    const log = this.getLog(id);
    if (log === undefined || !this.mayWrite()) return;
    if (log.resource.me?.markedUnread === true) this.setSettings(id, { markedUnread: false });
    const clamped = Math.min(sequence, log.head);
    if (clamped <= log.unread.readThrough) return;
    this.#own.setRead(id, clamped);
    // The leader reports a follower's marker when it receives the write.
    if (!this.#proxy) this.#markers.read(id, clamped);
    log.read(clamped);
    this.#sync.push({ is: 'read', conversationId: id, sequence: clamped });
    this.#views.changed(id);
  }

  checkRead(id: ConversationId, range: ReadRange, report: (sequence: Sequence) => void): void {
    const { encryption, encryptedFrom = 0 } = this.getLog(id)?.resource ?? {};
    const reportIfNew = (sequence: Sequence): unknown => sequence > range.after && report(sequence);
    if (encryption !== 'mls') report(range.through);
    // A client without encryption can read only the plaintext history.
    else if (this.sealed === undefined) reportIfNew(Math.min(range.through, encryptedFrom));
    else void this.sealed.checkRead(id, range).then(reportIfNew);
  }

  rewindRead(log: ConversationLog, readThrough: Sequence): void {
    this.#own.setRead(log.id, readThrough);
    log.unread = { ...log.unread, readThrough };
    this.#sync.push({ is: 'read', conversationId: log.id, sequence: 0 });
  }

  setTyping(id: ConversationId): void {
    this.focus.typing(id);
  }

  setSettings(id: ConversationId, patch: SettingsPatch): void {
    if (!this.mayWrite()) return;
    (this.#proxy?.settings ?? this.#settings).set(id, patch);
    this.#views.changed(id);
  }

  onTimelineOpen(timeline: OpenTimeline, id: ConversationId, keepOpen: boolean): void {
    this.#views.opened(timeline, id, keepOpen);
    this.updateFocus();
  }

  onTimelineClose(timeline: OpenTimeline): void {
    this.#views.closed(timeline);
    this.updateFocus();
  }

  updateFocus(): void {
    this.focus.set([...this.#views.open(), ...(this.tabs?.leader?.listFocused() ?? [])]);
  }

  #onReady(ready: Ready): void {
    this.account.ready(ready);
    this.expiry.setServerTime(ready.serverTimeMs);
    this.#sync.push({ is: 'ready', ready });
    this.#sealed?.online();
    this.outbox.connected(ready.serverTimeMs);
    this.groups.onOnline();
    this.people.onOnline(ready.features);
    this.focus.ready();
    this.#settings.onOnline();
    this.myself.read();
  }

  #onDisconnect(): void {
    this.outbox.disconnected();
    this.#sync.lost();
    this.#markers.lost();
    this.groups.stop();
    this.focus.stop();
    this.#settings.lost();
  }

  #createSync(): Sync {
    return new Sync({
      store: this.#store,
      host: this.host,
      ports: {
        me: () => this.me(),
        getOwnBody: (key) => this.outbox.getBody(key),
        isBlocked: (id) => this.people.isBlocked(id),
      },
      hooks: {
        client: this,
        changed: (outcome, messages) => this.#onSyncChange(outcome, messages),
        onStored: (outcome, messages) => {
          this.tabs?.leader?.onStored(outcome, messages);
          this.#onSyncStored(outcome);
        },
        onRemoved: (id, removed) => releaseDraftTarget(this.#own, id, removed),
        onEvicted: (ids) => this.tabs?.leader?.onEvicted(ids),
        listed: () => this.#onLive(),
        onOverflow: () => this.connection.reconnect(),
        isShown: (page) => this.#views.isShown(page),
        getDelegate: () => this.#proxy?.sync,
      },
      cacheBytesMax: this.#options.cacheBytesMax ?? CACHE_BYTES_MAX,
    });
  }

  #onSyncChange(outcome: SyncOutcome, messages: MessageBatch): void {
    for (const id of outcome.touched) {
      this.#settings.apply(id);
      this.#directs.changed(id);
      const log = this.getLog(id);
      if (log !== undefined) this.#own.confirmRead(id, log.receipts.reported.read);
      this.expiry.watch([log?.resource.lastMessage]);
    }
    for (const changed of messages.changed().values()) this.expiry.watch(changed.values());
    this.#views.onSynced(outcome, messages);
    this.markedUnread.onSynced?.();
    this.connection.setUnavailable(this.#sync.machine.unavailable);
  }

  #onSyncStored(outcome: SyncOutcome): void {
    // An erased user leaves every group.
    for (const { message } of outcome.arrived) {
      const { change, userIds = [] } = message.content?.member ?? {};
      if (change === 'left' || change === 'removed') this.people.checkLater(userIds);
    }
    this.#lostMessages.take(outcome.begunAnew);
    for (const { row } of outcome.own) this.outbox.appeared(row);
    for (const id of outcome.touched) this.#markers.onStored(id, this.#own.reads.get(id));
    emitSyncEvents(this, this.#events, outcome, this.connection.state.get().phase === 'live');
    if (outcome.isCaughtUp && !this.#sync.isListing) this.#onLive();
    this.#cache.changed();
  }

  #onLive(): void {
    this.connection.caughtUp();
    this.outbox.listed();
    checkUncachedConversations(this, this.#sync);
    this.#markers.live(this.#own.reads);
    this.#lostMessages.compare().catch(() => undefined);
    this.#views.onOnline();
  }

  #createOutbox(former: Pick<Outbox, 'refs'> | undefined): Outbox {
    return createOutbox(this.#getInternals(), this.#sealed ?? this.#plain, former);
  }

  watch(conversation: object, by: 1 | -1): void {
    this.#views.watch(conversation, by);
  }

  createDraft(id: string): SavedDraft {
    const parts = { host: this.host, own: this.#own, changed: () => this.#views.refreshLists() };
    return new SavedDraft(id, parts);
  }

  #createGroupCreator(): GroupCreator {
    return new GroupCreator(this.host, this.#own, {
      client: this,
      setPaused: (id, isHeld) => this.outbox.setPaused(id, isHeld),
      adopt: (log) => this.#sync.machine.adopt(log),
      expectResource: () => expectResource(() => this.#sync),
      onLeft: (conversationId) => this.#sync.push({ is: 'gone', conversationId }),
      changed: (id) => this.#views.changed(id),
    });
  }

  #onUserChange(userId: UserId): void {
    if (this.me() !== '') this.#views.onNameChange(directConversationId(this.me(), userId));
    for (const { id } of this.#listGroupDms(userId)) this.#views.onNameChange(id);
    if (userId === this.me()) this.myself.changed();
    if (this.isReady() && this.people.known(userId)?.kind === 'deleted') this.#cache.changed();
  }
}
