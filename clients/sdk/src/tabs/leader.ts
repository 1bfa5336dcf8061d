/** The tab that owns the data and the connection. It publishes its changes, and serves the requests of its followers. */
import type { EndToEnd } from '../e2ee/e2ee-interface.ts';
import type { LogRecord } from '../log/conversation-log.ts';
import type { SettledRef } from '../outbox/outbox.ts';
import type { ConversationId, ServerFrame, User } from '../protocol/contract.ts';
import { ClientError, getReason, getRetryAfterMs } from '../protocol/errors.ts';
import type { MessageBatch } from '../log/message-batch.ts';
import type { SyncOutcome } from '../sync/sync-machine.ts';
import { Elections } from './elections.ts';
import type { EngineInternals } from '../engine.ts';
import { LeaderApi } from './leader-api.ts';
import { OutboxPublisher } from './outbox-publisher.ts';
import { QueueReader } from './send-queue.ts';
import type {
  FollowerMessage,
  Header,
  LeaderMessage,
  LeaderState,
  Port,
  TabFocus,
} from './tab-messages.ts';
import type { ChangePublisher } from './tabs-port.ts';

/** A follower can close after it has queued a send and before it has notified the leader. */
const SWEEP_MS = 3_000;
/** Browsers run the timers of a hidden tab at least once a minute. */
const SILENT_MS_MAX = 150_000;
const NO_FOCUS: TabFocus = { conversations: [], users: [] };

interface KnownFollower {
  heardMs: number;
  readonly focus: TabFocus;
  readonly stopPresence: () => void;
}

export class Leader implements ChangePublisher {
  readonly elections: Elections;
  readonly #internals: EngineInternals;
  readonly #port: Port;
  readonly #term: number;
  readonly #subscriptions: (() => void)[] = [];
  readonly #followers = new Map<string, KnownFollower>();
  readonly #queue: QueueReader;
  readonly #publisher: OutboxPublisher;
  readonly #api: LeaderApi;
  #cancelSweep: (() => void) | undefined;
  #isClosed = false;

  constructor(internals: EngineInternals, port: Port) {
    const { engine, store } = internals;
    this.#internals = internals;
    this.#port = port;
    this.#term = store.fence;
    this.elections = new Elections(engine.host);
    this.elections.voters.add(port.tab);
    this.#publisher = new OutboxPublisher(engine.outbox, (change) =>
      this.#post({ is: 'outbox', ...change }),
    );
    this.#queue = new QueueReader(internals, engine.outbox, {
      onDropped: (key) => this.#post({ is: 'outbox', canceled: [key] }),
    });
    this.#api = new LeaderApi(internals, async () => {
      await this.#queue.drain();
      this.#publisher.flush();
    });
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Call this once the engine reports its changes to this leader. */
  start(): void {
    const { engine } = this.#internals;
    this.#subscriptions.push(engine.on('failed', (event) => this.#post({ is: 'failed', event })));
    this.#observeState();
    // A follower may have created a group while this tab was loading. Its messages must wait, and may need encryption.
    engine.groups.adoptAll();
    void this.#queue.drain();
  }

  close(wasReplaced = false): void {
    if (this.#isClosed) return;
    this.#post({ is: 'resigned', wasReplaced });
    this.#isClosed = true;
    this.#cancelSweep?.();
    for (const unsubscribe of this.#subscriptions) unsubscribe();
    for (const component of [this.#queue, this.#publisher, this.elections]) component.stop();
    for (const tab of [...this.#followers.keys()]) this.#forget(tab);
  }

  receive(message: FollowerMessage & Header): void {
    if (this.#isClosed) return;
    // The timers of a hidden leader are throttled, but the pings of a visible follower are not.
    this.#internals.engine.expiry.check();
    const isCurrent = message.term === this.#term;
    if (message.is === 'left') this.#forget(message.from);
    else if (message.is === 'request') {
      if (isCurrent) void this.#serve(message);
    } else if (!this.#port.isStale(message)) {
      this.#post(isCurrent ? { is: 'pong' } : this.#buildSnapshot());
      this.#track(message.from, message.focus ?? NO_FOCUS);
    }
  }

  onStored(outcome: SyncOutcome, messages: MessageBatch): void {
    const isLive = this.#internals.engine.connection.state.get().phase === 'live';
    this.#post({
      is: 'synced',
      pushCount: this.#internals.getSync().machine.pushCount,
      outcome: { ...outcome, afterwards: [], own: [], arrived: isLive ? outcome.arrived : [] },
      logs: this.#getRecords(outcome.touched),
      messages: messages.changed(),
    });
  }

  onEvicted(ids: Iterable<ConversationId>): void {
    this.#post({ is: 'evicted', logs: this.#getRecords(ids) });
  }

  /** Followers get everything else from `onStored`. */
  onFrames(all: readonly ServerFrame[]): void {
    const frames = all.filter(
      (each) => each.hint ?? each.presence ?? each.contacts ?? each.receipts,
    );
    if (frames.length > 0) this.#post({ is: 'frames', frames });
  }

  onArrived(arrived: SyncOutcome['arrived'][number]): void {
    this.#post({ is: 'arrived', arrived });
  }

  onOutboxChange(settled?: SettledRef): void {
    if (settled) this.#queue.onAccepted(settled.entry.key, settled.sequence);
    this.#publisher.onChange(settled);
  }

  /** The server does not report these changes to the device that made them. */
  onResult(method: string, result: unknown): void {
    const { engine, events } = this.#internals;
    if (method === 'Users.UpdateMe') engine.myself.setUser(result as User);
    if (method === 'Notifications.UpdateSettings') {
      const hint = { topic: 'notifications' };
      this.onFrames([{ hint }]);
      events.emit('hint', hint);
    }
  }

  listFocused(): readonly ConversationId[] {
    return [...this.#followers.values()].flatMap(({ focus }) => focus.conversations);
  }

  #observeState(): void {
    const { engine, options } = this.#internals;
    // Deferred, because the features are set just after the connection becomes ready.
    const publish = (): void =>
      queueMicrotask(() => this.#post({ is: 'state', state: this.#getState() }));
    const { user, features } = engine.account;
    const encryption = (options.e2ee as EndToEnd | undefined)?.state;
    for (const store of [engine.connection.state, user, features, encryption, engine.sealed?.inUse])
      if (store !== undefined) this.#subscriptions.push(store.subscribe(publish));
  }

  async #serve(request: Extract<FollowerMessage, { is: 'request' }> & Header): Promise<void> {
    const { from: tab, id, method, args } = request;
    try {
      if (this.#port.isStale(request))
        throw new ClientError('DEADLINE', 'the leading tab was suspended: try again');
      const result: unknown = await (method === 'elect'
        ? this.elections.bid(args[0] as string, tab, args[1] as number)
        : Reflect.apply(Reflect.get(this.#api, method) as () => unknown, this.#api, args));
      this.#post({ is: 'response', tab, id, result });
    } catch (cause) {
      const error = {
        reason: getReason(cause),
        message: cause instanceof Error ? cause.message : '',
        retryAfterMs: getRetryAfterMs(cause),
        metadata: cause instanceof ClientError ? cause.metadata : {},
      };
      this.#post({ is: 'response', tab, id, error });
    }
  }

  /** The server pushes typing and presence only for what the connection has in focus. */
  #track(tab: string, focus: TabFocus): void {
    const { engine } = this.#internals;
    const heardMs = engine.host.monotonicMs();
    const known = this.#followers.get(tab);
    this.elections.voters.add(tab);
    this.#cancelSweep ??= engine.host.after(SWEEP_MS, () => this.#sweep());
    if (known !== undefined) known.heardMs = heardMs;
    if (JSON.stringify(known?.focus) === JSON.stringify(focus)) return;
    const presence = engine.focus.people.store(focus.users);
    this.#followers.set(tab, { heardMs, focus, stopPresence: presence.subscribe(() => undefined) });
    known?.stopPresence();
    engine.updateFocus();
    // The server does not repeat the presence of users who were already in focus.
    const users = [...presence.get()].map(([userId, each]) => ({ userId, ...each }));
    if (users.length > 0) this.onFrames([{ presence: { users } }]);
  }

  #forget(tab: string): void {
    const { engine } = this.#internals;
    this.#followers.get(tab)?.stopPresence();
    this.#followers.delete(tab);
    this.elections.voters.delete(tab);
    if (this.#isClosed) return;
    engine.updateFocus();
    void this.#queue.drain();
  }

  #sweep(): void {
    const { host } = this.#internals.engine;
    void this.#queue.drain();
    for (const [tab, { heardMs }] of this.#followers)
      if (host.monotonicMs() - heardMs > SILENT_MS_MAX) this.#forget(tab);
    this.#cancelSweep =
      this.#followers.size > 0 ? host.after(SWEEP_MS, () => this.#sweep()) : undefined;
  }

  #buildSnapshot(): LeaderMessage {
    const { logs, pushCount } = this.#internals.getSync().machine;
    return {
      is: 'snapshot',
      state: this.#getState(),
      pushCount,
      logs: this.#getRecords(logs.keys()),
      sends: this.#publisher.getAll(),
    };
  }

  #getState(): LeaderState {
    const { engine, options } = this.#internals;
    return {
      connection: engine.connection.state.get(),
      featureLevel: engine.connection.featureLevel,
      user: engine.account.user.get(),
      deviceId: engine.account.deviceId,
      features: engine.account.features.get(),
      encryption: (options.e2ee as EndToEnd | undefined)?.state?.get(),
      isEncryptionInUse: engine.sealed?.inUse.get() === true,
    };
  }

  #getRecords(ids: Iterable<ConversationId>): LogRecord[] {
    return [...ids].flatMap((id) => {
      const log = this.#internals.engine.getLog(id);
      return log?.isOnServer === true ? [log.toRecord()] : [];
    });
  }

  /** Followers cannot read the data of a leader whose storage has failed, so it lets one of them take over. */
  #post(message: LeaderMessage): void {
    if (!this.#isClosed && this.#internals.store.isSaved) this.#port.post(message, this.#term);
  }
}
