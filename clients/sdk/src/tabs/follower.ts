/**
 * A tab that works through the leader. It reads messages from the shared cache, applies the changes that the leader
 * publishes, and forwards everything that needs the connection or the keys.
 */
import { announce, announceFrame, emitSyncEvents } from '../announce.ts';
import type { ConnectionState } from '../client-interface.ts';
import type { ConnectionDelegate } from '../connection/connection-delegate.ts';
import type { UpdateRequest } from '../encrypted/group-info.ts';
import { ConversationLog, type LogRecord } from '../log/conversation-log.ts';
import type { ConversationId, ServerFrame } from '../protocol/contract.ts';
import { loadCache } from './load-cache.ts';
import { under } from '../storage/store-port.ts';
import { MessageBatch } from '../log/message-batch.ts';
import type { SyncDelegate } from '../sync/sync.ts';
import type { SyncEvent } from '../sync/sync-machine.ts';
import { CACHED_MAX } from '../people/users.ts';
import type { EngineInternals } from '../engine.ts';
import type { UnlistedMethods } from './follower-methods.ts';
import type { LeaderLink } from './leader-link.ts';
import { OutboxMirror } from './outbox-mirror.ts';
import { RemoteEncryption } from './remote-encryption.ts';
import { QueueReader, type QueueWriter, readQueuedKeys } from './send-queue.ts';
import type { LeaderMessage, LeaderState, Snapshot, SyncUpdate } from './tab-messages.ts';
import type { LeaderProxy } from './tabs-port.ts';
import type { Method } from '../protocol/server-calls.ts';

export interface FollowerOptions {
  readonly link: LeaderLink;
  readonly writer: QueueWriter;
  /** Called just before this tab starts leading. */
  onPromoted(): void;
  /** Called if another tab took the lock during the promotion. */
  onOvertaken(): void;
}

export class Follower implements LeaderProxy, Record<UnlistedMethods, unknown> {
  readonly connection: ConnectionDelegate;
  readonly outbox: OutboxMirror;
  readonly keys: LeaderProxy['keys'];
  readonly encryption: LeaderProxy['encryption'];
  readonly sync: SyncDelegate = {
    push: (event) => {
      this.#lastPush = this.#push(event).catch(() => event.is === 'page' && event.done(false));
    },
    waitForQueue: async () => {
      await this.#lastPush;
    },
  };
  /** The leader sends the change to the server when it receives the write. */
  readonly settings: LeaderProxy['settings'] = {
    set: (id, patch) => {
      this.#internals.engine.own.addPatch(id, patch);
      this.#internals.settings.apply(id);
    },
  };
  readonly #internals: EngineInternals;
  readonly #options: FollowerOptions;
  readonly #link: LeaderLink;
  readonly #unsubscribe: () => void;
  readonly #encryption: RemoteEncryption;
  #lastPush: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  /** Loads the stored data that the leader does not publish. */
  static async load({ engine, store }: EngineInternals, isFirst: boolean): Promise<void> {
    await engine.own.load(!isFirst);
    if (!isFirst) return;
    const users = await store.readCache('users', { ...under(), limit: CACHED_MAX });
    const [contacts] = await store.readCache('meta', under('contacts'));
    engine.people.load(users, contacts);
  }

  constructor(internals: EngineInternals, options: FollowerOptions) {
    const { link, writer } = options;
    this.#internals = internals;
    this.#options = options;
    this.#link = link;
    this.outbox = new OutboxMirror(internals, writer, () => link.send('drain'));
    this.#encryption = new RemoteEncryption(internals, link);
    this.keys = this.#encryption.keys;
    this.encryption = this.#encryption.access;
    this.connection = this.#forwardConnection();
    // A hidden leader does not notice that the user has returned.
    this.#unsubscribe = internals.engine.host.onSignal(() => {
      if (link.term === 0) return;
      link.ping();
      link.send('probe');
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#unsubscribe();
  }

  callWhenReady(method: Method, request: object): Promise<unknown> | undefined {
    // The name of a new encrypted group is sent through the queue, so that it survives a change of leader.
    if (method === 'Conversations.Update') {
      const { conversationId } = request as UpdateRequest;
      if (this.#internals.engine.localGroup(conversationId)?.encryption === 'mls') return undefined;
    }
    return this.#forwardCall(method, request);
  }

  syncNow(id: ConversationId): void {
    this.#link.send('syncNow', id);
  }

  applySnapshot({ state, logs, sends, pushCount }: Snapshot): void {
    const { engine, views, directs } = this.#internals;
    this.#internals.getSync().machine.pushCount = pushCount;
    this.#applyLogs(logs);
    engine.groups.adoptAll();
    directs.adoptAll();
    this.outbox.reset(sends);
    this.#applyState(state);
    views.refreshAll();
    views.onTakeover();
    const keys = [...this.outbox.refs.keys()];
    this.#options.writer.written
      .then(() => this.#link.request('drain'))
      // If the leader changes, its snapshot repeats the check.
      .then(
        () => this.outbox.dropMissing(keys),
        () => undefined,
      );
  }

  /** A message `isStale` if it waited while this tab was frozen. Other tabs have already notified the user. */
  apply(message: LeaderMessage, isStale: boolean): void {
    const { engine, events } = this.#internals;
    if (message.is === 'state') this.#applyState(message.state);
    else if (message.is === 'synced') this.#applySync(message, isStale);
    else if (message.is === 'evicted') this.#applyLogs(message.logs);
    else if (message.is === 'frames') this.#applyFrames(message.frames);
    else if (message.is === 'outbox') this.outbox.apply(message);
    else if (message.is === 'response') this.#link.onResponse(message);
    else if (message.is === 'failed') events.emit('failed', message.event);
    else if (message.is === 'arrived' && !isStale) announce(engine, events, message.arrived);
  }

  onLeaderLost(): void {
    // The next leader counts from 0.
    this.#internals.getSync().machine.pushCount = 0;
    const { phase, slow, saved } = this.#internals.engine.connection.state.get();
    const flags = { readOnly: false, passive: false };
    this.#setConnection({
      ...flags,
      phase: phase === 'offline' ? phase : 'connecting',
      slow,
      saved,
    });
  }

  /** Call this after claiming the data. The user can keep sending meanwhile. `commit` returns false to abort. */
  async promote(commit: () => boolean): Promise<void> {
    const internals = this.#internals;
    const { writer } = this.#options;
    const mirror = this.outbox;
    const logs: ConversationLog[] = [];
    const loaded = await loadCache(internals.store, (chunk) => logs.push(...chunk));
    await Follower.load(internals, false);
    // The outbox gives up on any handle whose entry it does not have, so queued sends get their handles later.
    const refs = new Map(mirror.refs);
    await writer.written;
    for (const key of await readQueuedKeys(internals)) refs.delete(key);
    const outbox = internals.createOutbox({ refs });
    await outbox.load();
    const queue = new QueueReader(internals, outbox, { getRef: (key) => mirror.refs.get(key) });
    for (let written: unknown; written !== writer.written; await queue.drain())
      await (written = writer.written);
    if (!commit()) {
      await outbox.stop();
      return this.#options.onOvertaken();
    }
    this.close();
    this.#options.onPromoted();
    internals.resume(outbox, logs, loaded);
  }

  #forwardConnection(): ConnectionDelegate {
    const { connection } = this.#internals.engine;
    const link = this.#link;
    return {
      get isReady() {
        return isReady(connection.state.get());
      },
      call: (method, request) => link.request('call', method, request),
      probe: () => link.send('probe'),
      notify: (frame) => {
        if (frame.focus === undefined) link.send('notify', frame);
        else {
          link.focus = frame.focus;
          if (link.term > 0) link.ping();
        }
        return connection.isReady;
      },
    };
  }

  async #forwardCall(method: Method, request: object): Promise<unknown> {
    const { engine } = this.#internals;
    if (this.#link.term === 0) await engine.connection.untilReady();
    // This tab may have become the leader during the wait.
    if (this.#isClosed) return engine.callWhenReady(method, request);
    return this.#link.request('callWhenReady', method, request);
  }

  async #push(event: SyncEvent): Promise<void> {
    if (event.is === 'committed') return;
    if (event.is !== 'page') return this.#link.request('push', event);
    const { is, conversationId, answer, covers, pushCount } = event;
    const decrypted = await this.#link.request('pushPage', {
      is,
      conversationId,
      answer,
      covers,
      pushCount,
    });
    Object.assign(answer, decrypted);
    event.done(decrypted !== undefined);
  }

  #applyState(state: LeaderState): void {
    const { account, connection } = this.#internals.engine;
    if (state.features !== undefined)
      account.ready({ deviceId: state.deviceId, features: [...state.features] });
    if (JSON.stringify(account.user.get()) !== JSON.stringify(state.user)) {
      account.user.set(state.user);
      // Before its first connection, the leader may know only the user's ID.
      if (Object.keys(state.user).length > 1) this.#internals.engine.people.upsert([state.user]);
    }
    this.#encryption.applyState(state);
    this.#setConnection({ ...state.connection, saved: connection.state.get().saved });
  }

  #setConnection(next: ConnectionState): void {
    const { engine, views } = this.#internals;
    const previous = engine.connection.state.get();
    engine.connection.state.set(next);
    if (isReady(next) && !isReady(previous)) {
      engine.expiry.load().catch(() => undefined);
      engine.people.onOnline([...(engine.account.features.get() ?? [])]);
      engine.focus.ready();
    } else if (isReady(previous) && !isReady(next)) engine.focus.stop();
    if (next.phase === 'live' && previous.phase !== 'live') views.onOnline();
  }

  #applyLogs(records: readonly LogRecord[]): void {
    const logs = records.map((record) => {
      const next = new ConversationLog(record);
      const log = this.#internals.engine.getLog(next.id);
      this.#encryption.onChange(next.id);
      if (log === undefined) return next;
      // The existing log is kept, because its receipt counts are not part of the record.
      if (log.epoch !== next.epoch) log.receipts.reset();
      const { resource, epoch, cursor, head, first, ranges, main, unread } = next;
      log.receipts.advance(next.receipts.watermarks.delivered, next.receipts.watermarks.read);
      return Object.assign(log, { resource, epoch, cursor, head, first, ranges, main, unread });
    });
    this.#internals.loadLogs(logs);
  }

  #applySync({ outcome, logs, messages, pushCount }: SyncUpdate, isStale: boolean): void {
    const { engine, views, events } = this.#internals;
    this.#internals.getSync().machine.pushCount = pushCount;
    const batch = new MessageBatch();
    for (const [id, changed] of messages)
      for (const [sequence, message] of changed) batch.of(id).set(sequence, message);
    this.#applyLogs(logs);
    for (const changed of messages.values()) engine.expiry.watch(changed.values());
    views.onSynced(isStale ? { ...outcome, typing: [], previews: [] } : outcome, batch);
    for (const { conversationId } of outcome.begunAnew) views.onReset(conversationId);
    emitSyncEvents(engine, events, outcome, !isStale);
  }

  #applyFrames(frames: readonly ServerFrame[]): void {
    const { engine, events } = this.#internals;
    for (const frame of engine.focus.consumePresence(engine.people.onFrames(frames))) {
      if (frame.receipts)
        engine.getLog(frame.receipts.conversationId)?.receipts.take(frame.receipts);
      announceFrame(events, frame);
    }
  }
}

function isReady({ phase }: ConnectionState): boolean {
  return phase === 'catching-up' || phase === 'live';
}
