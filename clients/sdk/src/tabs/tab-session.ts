/** Routes the messages of other tabs, and switches this tab between leading and following. Loaded on demand. */
import type { Outbox } from '../outbox/outbox.ts';
import type { Reason } from '../../../../core/portable/reasons.ts';
import { newUuid } from '../protocol/uuid.ts';
import type { ChannelLike } from './channel-locks.ts';
import { isRevocation } from '../erasure/check-session.ts';
import type { EngineInternals } from '../engine.ts';
import { Follower } from './follower.ts';
import { LeaderLink } from './leader-link.ts';
import { Leader } from './leader.ts';
import { LocalSharing } from './local-sharing.ts';
import { QueueReader, QueueWriter } from './send-queue.ts';
import type { TabGroup } from './tabs-port.ts';
import type { Envelope, Header, LeaderMessage, Port, Snapshot } from './tab-messages.ts';

/** A tab that receives a message this late was frozen. */
const STALE_MS = 15_000;

export function queueUnsaved(internals: EngineInternals, outbox: Outbox): Promise<void> {
  return new QueueWriter(internals).appendUnsaved(outbox);
}

export class TabSession {
  leader: Leader | undefined;
  follower: Follower | undefined;
  readonly sharing: LocalSharing;
  readonly #internals: EngineInternals;
  readonly #group: TabGroup;
  readonly #port: Port;
  readonly #link: LeaderLink;
  readonly #writer: QueueWriter;
  readonly #unsubscribe: () => void;
  /** True while this tab accepts a leader. */
  #wantsLeader = false;
  /** False once a client that serves no followers, such as a tab without the `tabs` option, may have taken the data. */
  #mayTakeOver = true;
  #isSigningOut = false;
  #isClosed = false;
  /** Resolves `follow`. */
  #onStarted: ((isFollowing: boolean) => void) | undefined;
  /** The messages that arrive while the data for a snapshot is loading. */
  #held: Envelope[] | undefined;

  constructor(internals: EngineInternals, group: TabGroup, channel: ChannelLike) {
    const { engine } = internals;
    const { host } = engine;
    const tab = newUuid(host);
    this.#internals = internals;
    this.#group = group;
    this.#port = {
      tab,
      post: (message, term = 0) => {
        if (!this.#isClosed)
          channel.postMessage({ ...message, from: tab, term, timeMs: host.nowMs() });
      },
      isStale: ({ timeMs }) => host.nowMs() - timeMs > STALE_MS,
    };
    this.#link = new LeaderLink(host, this.#port, () => this.#onSilent());
    this.#writer = new QueueWriter(internals);
    this.sharing = new LocalSharing(internals, group, this.#port);
    this.#unsubscribe = engine.on('signedOut', ({ reason }) =>
      this.#port.post({ is: 'signed-out', reason }),
    );
  }

  lead(): void {
    this.leader?.close();
    this.leader = new Leader(this.#internals, this.#port);
    this.leader.start();
  }

  /** Called at startup if another tab has the lock. Resolves to false if that tab does not respond. */
  follow(lockName: string): Promise<boolean> {
    const { store, options } = this.#internals;
    if (!store.isSaved || this.#isClosed) return Promise.resolve(false);
    const waiting = new AbortController();
    // The tab that has the lock may be closing, for example because this page has replaced it.
    options.locks?.wait?.(lockName, waiting.signal).then(
      (lease) => {
        lease.release();
        this.#finishStart(false);
      },
      () => undefined,
    );
    return new Promise((resolve) => {
      this.#onStarted = (isFollowing) => {
        waiting.abort();
        if (!isFollowing) this.beginTakeover();
        resolve(isFollowing);
      };
      this.#seekLeader();
    });
  }

  /** Follows the tab that took over. This tab stays passive if that tab serves no followers. */
  async resign(outbox: Outbox, halted: Promise<void>): Promise<void> {
    const { store } = this.#internals;
    if (!this.#group.isLeading) this.leader = undefined;
    await halted.catch(() => undefined);
    if (this.#isClosed) return;
    await this.#writer.appendUnsaved(outbox);
    if (this.#group.hasResigned && store.isSaved && !this.#isClosed) this.#seekLeader();
  }

  /** Stops following the leader. Returns the follower that must be promoted, if there is one. */
  beginTakeover(): Follower | undefined {
    this.#wantsLeader = false;
    this.#link.stop();
    this.follower?.onLeaderLost();
    return this.follower;
  }

  takeQueued(): Promise<void> {
    return new QueueReader(this.#internals, this.#internals.engine.outbox).drain();
  }

  /** Returns a function that signs out the other tabs. */
  beginSignOut(): () => void {
    this.#isSigningOut = true;
    return () => this.#port.post({ is: 'signed-out', reason: 'SESSION_REVOKED' });
  }

  /** While the leader is changing, a duplicate is better than a missed notification. */
  elect(key: string, priority: number): Promise<boolean> {
    if (this.leader) return this.leader.elections.bid(key, this.#port.tab, priority);
    return this.#link.request('elect', key, priority).catch(() => true);
  }

  close(): void {
    this.leader?.close();
    if (this.follower) this.#port.post({ is: 'left' });
    this.#isClosed = true;
    this.#wantsLeader = false;
    this.#link.stop();
    this.follower?.close();
    this.leader = this.follower = undefined;
    this.#unsubscribe();
    this.#finishStart(false);
  }

  receive(message: Envelope): void {
    if (this.#isClosed) return;
    if (this.#held !== undefined) return void this.#held.push(message);
    switch (message.is) {
      case 'ping':
      case 'left':
      case 'request':
        return this.leader?.receive(message);
      case 'leading':
        if (this.#wantsLeader) this.#link.ping();
        return;
      case 'written':
        return this.sharing.applyWrites(message.puts);
      case 'draft':
        return this.sharing.applyDraft(message.id, message.draft);
      case 'signed-out':
        return void this.#onSignOut(message.reason, message);
      case 'snapshot':
        // A leader without this field is too old to follow, so this tab takes over from it.
        if (!Object.hasOwn(message.state, 'featureLevel')) return;
        // A former leader can still respond when it wakes up.
        if (this.#wantsLeader && message.term > this.#link.term) void this.#onSnapshot(message);
        return;
      default:
        if (message.term === this.#link.term) this.#onLeaderMessage(message);
    }
  }

  #seekLeader(): void {
    this.#wantsLeader = true;
    this.#link.ping();
  }

  #onLeaderMessage(message: LeaderMessage & Header): void {
    this.#link.onHeard();
    if (!this.#internals.store.isSaved) return this.#takeOver();
    if (message.is !== 'resigned')
      return this.follower?.apply(message, this.#port.isStale(message));
    this.#mayTakeOver = !message.wasReplaced;
    this.#link.setTerm(0);
    this.follower?.onLeaderLost();
    this.#link.ping();
  }

  async #onSnapshot(snapshot: Snapshot & Header): Promise<void> {
    const link = this.#link;
    link.stop();
    this.follower?.onLeaderLost();
    this.#held = [];
    await Follower.load(this.#internals, this.follower === undefined).catch(() => undefined);
    if (this.#wantsLeader) {
      this.#mayTakeOver = true;
      link.setTerm(snapshot.term);
      this.follower ??= new Follower(this.#internals, {
        link,
        writer: this.#writer,
        onPromoted: () => {
          this.follower = undefined;
        },
        onOvertaken: () => !this.#isClosed && this.#seekLeader(),
      });
      this.follower.applySnapshot(snapshot);
      link.ping();
      this.#finishStart(true);
    }
    this.#releaseHeld();
  }

  #releaseHeld(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    for (const message of held) this.receive(message);
  }

  #finishStart(isFollowing: boolean): void {
    this.#onStarted?.(isFollowing);
    this.#onStarted = undefined;
  }

  #onSilent(): void {
    if (this.follower === undefined) return this.#finishStart(false);
    if (this.#mayTakeOver) return this.#takeOver();
    const { engine, events } = this.#internals;
    this.follower.close();
    this.follower = undefined;
    engine.people.stop();
    engine.connection.stop('REPLACED');
    engine.connection.patchState({ readOnly: true, passive: true });
    events.emit('replaced', {});
  }

  #takeOver(): void {
    // After a failure, the next silent period starts another attempt.
    this.#internals.engine.takeOver().catch(() => !this.#isClosed && this.#seekLeader());
  }

  async #onSignOut(reason: Reason, header: Header): Promise<void> {
    const { engine, events } = this.#internals;
    if (this.#isSigningOut) return;
    // The user may have signed in again while this tab was frozen. A takeover finds out.
    if (this.#port.isStale(header)) return this.#takeOver();
    // Closed first, so that a follower stores nothing after the other tab has wiped the data.
    this.close();
    if (isRevocation(reason)) engine.eraseMemory();
    await engine.stop().catch(() => undefined);
    engine.connection.stop(reason);
    engine.connection.patchState({ readOnly: false, passive: false });
    this.#internals.views.refreshAll();
    events.emit('signedOut', { reason });
  }
}
