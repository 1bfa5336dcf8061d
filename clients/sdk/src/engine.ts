/** The running client. Owns its components and routes events between them. tabs/life.ts decides when it runs. */
import { Account } from './account.ts';
import { announce } from './announce.ts';
import { CACHE_BYTES_MAX } from './sync/cache-pages.ts';
import type { ClientOptions, Events } from './client-interface.ts';
import type { Filter } from './conversation-interface.ts';
import { Connection } from './connection/connection.ts';
import type { Derived } from './store.ts';
import { inClear } from './protocol/content-port.ts';
import type { ConversationId, Ready, Sequence, UserId } from './protocol/contract.ts';
import { LiveConversation } from './views/conversation.ts';
import type { ConversationLog } from './log/conversation-log.ts';
import type { ViewContext, MyPatch, OpenTimeline } from './views/view-context.ts';
import { Directs } from './own/directs.ts';
import { SavedDraft } from './own/draft.ts';
import { Emitter } from './emitter.ts';
import { ClientError } from './protocol/errors.ts';
import { Focus } from './own/focus.ts';
import { GroupMaker } from './own/group-maker.ts';
import { History } from './sync/history.ts';
import { type HostPort, platformHost } from './host.ts';
import { directConversationId } from './protocol/ids.ts';
import type { LocalGroup } from './views/info.ts';
import { Life } from './tabs/life.ts';
import type { FirstScreen, Loaded } from './storage/load.ts';
import { type LiveListWindow, listSource } from './views/list-window.ts';
import { LostMessages } from './outbox/lost-messages.ts';
import { Marks } from './own/marks.ts';
import type { MessageBatch } from './sync/message-batch.ts';
import { MySettings } from './own/my-settings.ts';
import { Outbox } from './outbox/outbox.ts';
import { Myself } from './own/myself.ts';
import { OwnState } from './own/own-state.ts';
import { PeopleStore } from './views/people.ts';
import type { Reason } from './protocol/reasons.ts';
import { SavedStore } from './storage/saved-store.ts';
import { Shelf } from './storage/shelf.ts';
import { memoryStore } from './storage/memory.ts';
import { Sync } from './sync/sync.ts';
import type { SyncOutcome } from './sync/sync-machine.ts';
import { transmitter } from './outbox/transmit.ts';
import { transportsOf } from './connection/transports.ts';
import { type UnreadCounts, Views } from './views/views.ts';

export class Engine implements ViewContext {
  readonly host: HostPort;
  readonly url: string;
  readonly connection: Connection;
  readonly people: PeopleStore;
  readonly myself: Myself;
  readonly history: History;
  readonly unread: Derived<UnreadCounts>;
  readonly sealed: ViewContext['sealed'];
  outbox: Outbox;
  readonly #options: ClientOptions;
  readonly #store: SavedStore;
  readonly #own: OwnState;
  readonly account: Account;
  readonly #marks: Marks;
  readonly focus: Focus;
  readonly groups: GroupMaker;
  readonly #directs: Directs;
  readonly #settings: MySettings;
  readonly #views: Views;
  readonly #lostMessages: LostMessages;
  readonly #events = new Emitter();
  readonly #plain = inClear((id) => this.log(id)?.resource.encryption === 'mls');
  readonly #shelf: Shelf;
  readonly #life: Life;
  #sync: Sync;

  constructor(options: ClientOptions) {
    this.#options = options;
    this.url = options.url;
    this.host = options.host ?? platformHost();
    this.#store = new SavedStore(options.store ?? memoryStore(), {
      unsaved: () => this.#unsaved(),
      fenced: () => this.#life.becomePassive(),
    });
    this.#own = new OwnState(this.#store);
    this.account = new Account(this.#own, options);
    this.connection = this.#newConnection();
    this.people = new PeopleStore({
      store: this.#store,
      host: this.host,
      server: this,
      onScreen: () => this.#views.people(this.account.user.isWatched ? [this.me()] : []),
      changed: (id) => this.#personChanged(id),
    });
    this.myself = new Myself(this.account.user, this.people, this);
    this.#marks = new Marks(this.host, {
      log: (id) => this.log(id),
      logs: () => this.#sync.machine.logs.values(),
      tell: (frame) => this.connection.tell(frame),
    });
    this.focus = new Focus(this.host, (frame) => this.connection.tell(frame));
    this.groups = this.#newGroupMaker();
    this.#directs = new Directs(this.host, this.#own, {
      client: this,
      adopt: (log) => this.#sync.machine.adopt(log),
    });
    this.#settings = new MySettings(this.host, this.#own, {
      client: this,
      answered: (resource) => this.#sync.push({ is: 'resource', resource }),
      unmuted: (id) => this.#views.changed(id),
      hidden: (conversationId, hiding) => this.#sync.push({ is: 'hidden', conversationId, hiding }),
    });
    this.#views = new Views(
      (id) => this.#newConversation(id),
      () => this.#sync.machine.unread(this.host.nowMs()),
    );
    this.#lostMessages = new LostMessages(this, this.#own, this.#marks, this.#views);
    this.unread = this.#views.unread;
    this.sealed = options.e2ee?.conversations(options.e2ee, {
      client: this,
      store: this.#store,
      sync: () => this.#sync,
      arrived: (arrived) => announce(this, this.#events, arrived),
    });
    this.#shelf = new Shelf(this.#store, this);
    this.outbox = this.#newOutbox(undefined);
    this.#sync = this.#newSync();
    this.history = new History(this.#store, {
      client: this,
      sync: () => this.#sync,
      entry: (key) => this.outbox.machine.entry(key),
      seen: (row) => {
        if (row.senderUserId === this.me()) this.outbox.appeared(row);
      },
    });
    this.#life = this.#newLife();
    this.connection.state.subscribe(() => this.#views.listsChanged());
  }

  #newConnection(): Connection {
    return new Connection(
      {
        url: this.#options.url,
        transports: transportsOf(this.#options.transports),
        host: this.host,
        store: this.#store,
        credential: (why, url) => this.account.credential(why, url),
      },
      {
        resume: () => this.#sync.machine.resume(new Set(this.#views.open())),
        ready: (ready) => this.#ready(ready),
        pushed: (frames) => {
          for (const frame of this.focus.heard(this.people.heard(frames)))
            this.#sync.push({ is: 'frame', frame });
        },
        lost: () => this.#lost(),
        signedOut: (reason) => this.#events.emit('signedOut', { reason }),
        replaced: () => this.#life.becomePassive(),
      },
    );
  }

  start(): Promise<void> {
    return this.#life.start();
  }

  stop(): Promise<void> {
    this.#views.stop();
    return this.#life.stop();
  }

  async takeOver(): Promise<void> {
    await this.#life.takeOver(this.me());
  }

  async signOut(wipe: boolean): Promise<void> {
    if (this.isReady())
      await this.call('Auth.RevokeSession', { sessionId: 'current' }).catch(() => undefined);
    this.#views.stop();
    await (wipe ? this.#life.stopAndWipe(this.me()) : this.#life.stop());
    if (wipe) await this.#options.media?.wipe();
    if (wipe) this.#views.allChanged();
  }

  #newLife(): Life {
    const { url, locks } = this.#options;
    return new Life({
      store: this.#store,
      own: this.#own,
      credential: () => this.#options.credential('start'),
      host: this.host,
      locks,
      lockOf: (userId) => `parley:${url}:${userId}`,
      hooks: {
        identified: (userId) => this.account.user.set({ userId }),
        shelf: (first) => this.#shown(first),
        loadOutbox: () => this.outbox.load(),
        running: () => this.#running(),
        logs: (logs) => this.#took(logs),
        loaded: (loaded) => this.#loaded(loaded),
        becamePassive: () => this.#becamePassive(),
        halt: () => this.#halt(undefined),
        over: () => {
          this.outbox = this.#newOutbox(this.outbox);
          this.#sync = this.#newSync();
        },
        tookOver: () => this.#views.online(),
        signedOut: () => this.#signedOutElsewhere(),
      },
    });
  }

  #shown(first: FirstScreen | undefined): void {
    if (first === undefined) return;
    this.account.user.set(first.user);
    this.people.recall(first.people ?? []);
    this.#took(first.logs);
  }

  #running(): void {
    // This must run after the outbox is loaded, because holding a group's sends creates lanes, which need the outbox
    // ID.
    this.groups.adoptAll();
    this.#directs.adoptAll();
    this.sealed?.start();
    this.connection.note({ saved: this.#store.isSaved, readOnly: false, passive: false });
    this.#views.allChanged();
  }

  #took(logs: readonly ConversationLog[]): void {
    this.#sync.machine.load(logs);
    for (const { id } of logs) {
      const read = this.#own.reads.get(id);
      if (read !== undefined) this.log(id)?.read(read);
      this.#settings.apply(id);
      this.#directs.changed(id);
    }
  }

  #loaded(loaded: Loaded): void {
    this.people.load(loaded.users, loaded.contacts);
    for (const id of this.outbox.machine.conversations())
      this.#directs.adoptFrom(this.outbox.machine.entriesOf(id)[0]);
    this.#sync.machine.resumeFrom(loaded.syncToken);
    this.#views.allChanged();
    this.connection.recall(loaded.transports);
    if (this.mayWrite()) this.connection.start();
  }

  #becamePassive(): Promise<void> {
    this.connection.note({ readOnly: true, passive: true });
    const halted = this.#halt('REPLACED');
    this.#events.emit('replaced', {});
    return halted;
  }

  /** Called when the user has signed out in another tab and removed the local data. This tab stops showing that data. */
  #signedOutElsewhere(): void {
    this.connection.stop('SESSION_REVOKED');
    this.connection.note({ readOnly: false, passive: false });
    this.#views.allChanged();
    this.#events.emit('signedOut', { reason: 'SESSION_REVOKED' });
  }

  /** Stops all activity but keeps the visible state. */
  async #halt(reason: Reason | undefined): Promise<void> {
    this.connection.stop(reason);
    this.people.stop();
    this.focus.stop();
    this.groups.stop();
    this.#settings.stop();
    await this.outbox.stop();
    await this.sealed?.stop();
    await this.#sync.stop();
    // Stop the markers after stopping the sync, because the sync reports its last batch to them.
    this.#marks.stop();
    await this.#shelf.flush();
    await this.#own.settled();
  }

  #unsaved(): void {
    // The stored data is no longer readable, so mark all of it as holes to be refetched from the server.
    this.#sync.unsaved();
    this.connection.note({ saved: false });
    this.#views.allChanged();
  }

  conversation(id: ConversationId): LiveConversation {
    return this.#views.conversation(id);
  }

  direct(peer: UserId): LiveConversation {
    this.#mustBeStarted();
    return this.conversation(this.#directs.open(peer));
  }

  createGroup(group: Parameters<GroupMaker['create']>[0]): LiveConversation {
    this.#mustBeStarted();
    if (!this.mayWrite()) throw new ClientError('REPLACED', 'another client instance took over');
    return this.conversation(this.groups.create(group));
  }

  #mustBeStarted(): void {
    if (this.me() === '') throw new ClientError('TOKEN_INVALID', 'start the client first');
  }

  list(query: { readonly filter: Filter; readonly text?: string }): LiveListWindow {
    const source = listSource({
      own: this.#own,
      people: this.people,
      connection: this.connection.state,
      outbox: () => this.outbox,
      logs: () => this.#sync.machine.logs.values(),
    });
    return this.#views.list(source, query);
  }

  on<E extends keyof Events>(event: E, fn: (x: Events[E]) => void): () => void {
    return this.#events.on(event, fn);
  }

  me(): UserId {
    return this.account.userId;
  }

  log(id: ConversationId): ConversationLog | undefined {
    return this.#sync.machine.logs.get(id);
  }

  localGroup(id: ConversationId): LocalGroup | undefined {
    return this.#own.groups.get(id);
  }

  mayWrite(): boolean {
    return !this.#life.isPassive;
  }

  isReady(): boolean {
    return this.connection.isReady;
  }

  call<T>(method: string, request: unknown): Promise<T> {
    return this.connection.call<T>(method, request);
  }

  ask<T>(method: string, request: unknown): Promise<T> {
    const answer = (this.sealed ?? this.#plain).answer<T>(method, request);
    return answer ?? this.connection.ask<T>(method, request);
  }

  wantSync(id: ConversationId): void {
    if (this.log(id)?.owesSync === true) this.#sync.want(id);
  }

  markRead(id: ConversationId, sequence: Sequence): void {
    const log = this.log(id);
    if (log === undefined || !this.mayWrite()) return;
    if (log.resource.me?.markedUnread === true) this.setMine(id, { markedUnread: false });
    const clamped = Math.min(sequence, log.head);
    if (clamped <= log.unread.readThrough) return;
    this.#own.setRead(id, clamped);
    this.#marks.read(id, clamped);
    log.read(clamped);
    this.#sync.push({ is: 'read', conversationId: id, sequence: clamped });
    this.#views.changed(id);
  }

  setTyping(id: ConversationId): void {
    this.focus.typing(id);
  }

  setMine(id: ConversationId, patch: MyPatch): void {
    if (!this.mayWrite()) return;
    this.#settings.set(id, patch);
    this.#views.changed(id);
  }

  timelineOpened(timeline: OpenTimeline, id: ConversationId): void {
    this.#views.opened(timeline, id);
    this.focus.set(this.#views.open());
  }

  timelineClosed(timeline: OpenTimeline): void {
    this.#views.closed(timeline);
    this.focus.set(this.#views.open());
  }

  #ready(ready: Ready): void {
    this.account.ready(ready);
    this.#sync.push({ is: 'ready', ready });
    this.sealed?.online();
    this.outbox.connected(ready.serverTimeMs);
    this.groups.online();
    this.people.online(ready.features);
    this.focus.ready();
    this.#settings.online();
    this.myself.read();
  }

  #lost(): void {
    this.outbox.disconnected();
    this.#sync.lost();
    this.#marks.lost();
    this.groups.stop();
    this.focus.stop();
    this.#settings.lost();
  }

  #newSync(): Sync {
    return new Sync({
      store: this.#store,
      host: this.host,
      ports: { me: () => this.me(), ownBody: (key) => this.outbox.bodyOf(key) },
      hooks: {
        client: this,
        changed: (outcome, messages) => this.#syncChanged(outcome, messages),
        stored: (outcome) => this.#syncStored(outcome),
        listed: () => this.#isLive(),
        flooded: () => this.connection.reconnect(),
        isShown: (page) => this.#views.isShown(page),
      },
      cacheBytesMax: this.#options.cacheBytesMax ?? CACHE_BYTES_MAX,
    });
  }

  #syncChanged(outcome: SyncOutcome, messages: MessageBatch): void {
    for (const id of outcome.touched) {
      this.#settings.apply(id);
      this.#directs.changed(id);
      const log = this.log(id);
      if (log !== undefined) this.#own.confirmRead(id, log.receipts.reported.read);
    }
    this.#views.synced(outcome, messages);
  }

  #syncStored(outcome: SyncOutcome): void {
    this.#lostMessages.take(outcome.begunAnew);
    for (const { row } of outcome.own) this.outbox.appeared(row);
    for (const id of outcome.touched) this.#marks.stored(id, this.#own.reads.get(id));
    for (const conversationId of outcome.removed) this.#events.emit('removed', { conversationId });
    if (this.connection.state.get().phase === 'live')
      for (const arrived of outcome.arrived) announce(this, this.#events, arrived);
    if (outcome.isCaughtUp && !this.#sync.isListing) this.#isLive();
    this.#shelf.changed();
  }

  #isLive(): void {
    this.connection.caughtUp();
    this.outbox.listed();
    this.#marks.live(this.#own.reads);
    this.#lostMessages.compare().catch(() => undefined);
    this.#views.online();
  }

  #newOutbox(former: Outbox | undefined): Outbox {
    return new Outbox({
      former,
      store: this.#store,
      host: this.host,
      content: this.sealed ?? this.#plain,
      files: this.#options.media?.connect(this),
      hooks: {
        request: transmitter(this.connection, this.#directs),
        me: () => ({ userId: this.me(), deviceId: this.account.deviceId }),
        committed: (settled, message, done) =>
          this.#sync.push({
            is: 'committed',
            conversationId: settled.entry.conversationId,
            ...(message === undefined ? {} : { message }),
            done,
          }),
        cached: (id) => this.#views.outboxCached(id),
        failed: ({ conversationId, key }, reason) =>
          this.#events.emit('failed', { conversationId, key, reason }),
        changed: (id, settled) => this.#views.outboxChanged(id, settled),
        compare: (id, keys) => this.history.compare(id, keys),
      },
    });
  }

  watch(conversation: object, by: 1 | -1): void {
    this.#views.watch(conversation, by);
  }

  #newConversation(id: ConversationId): LiveConversation {
    const parts = { host: this.host, own: this.#own, changed: () => this.#views.listsChanged() };
    return new LiveConversation(this, id, new SavedDraft(id, parts));
  }

  #newGroupMaker(): GroupMaker {
    return new GroupMaker(this.host, this.#own, {
      client: this,
      hold: (id, isHeld) => this.outbox.hold(id, isHeld),
      adopt: (log) => this.#sync.machine.adopt(log),
      made: (resource) => this.#sync.push({ is: 'resource', resource }),
      left: (conversationId) => this.#sync.push({ is: 'gone', conversationId }),
      changed: (id) => this.#views.changed(id),
    });
  }

  #personChanged(userId: UserId): void {
    if (this.me() !== '') this.#views.nameChanged(directConversationId(this.me(), userId));
    if (userId === this.me()) this.myself.changed();
  }
}
