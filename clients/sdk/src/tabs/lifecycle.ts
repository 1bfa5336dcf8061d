/**
 * Manages the client lifecycle: starting, stopping, and deciding which tab or process owns this device's data. Startup
 * reads local data and never waits for the network. A client that loses ownership becomes passive: it keeps showing its
 * data but stops writing, and it can take over again later. Once a new start or takeover begins, any work left over
 * from the previous one has no effect.
 */
import type { Credential } from '../account-interface.ts';
import type { UserId } from '../protocol/contract.ts';
import type { ConversationLog } from '../log/conversation-log.ts';
import type { HostPort } from '../host.ts';
import { type FirstScreen, type LoadedCache, loadCache, loadFirstScreen } from './load-cache.ts';
import type { Lease, LockPort } from './locks.ts';
import type { LocalState } from '../local/local-state.ts';
import type { Promotable, TabGroup } from './tabs-port.ts';
import type { ExpiryScheduler } from '../sync/expiry-scheduler.ts';
import type { ResilientStore } from '../storage/resilient-store.ts';

/** The maximum number of attempts to claim the data when racing with another client. */
const CLAIMS_MAX = 3;
/** Keeps two copies of a browser profile from replacing each other's connection forever. */
const RELEASES_MAX = 3;
/** How long a reloaded page has to reclaim its data. Other tabs wait this long so that they do not react to a simple reload. */
export const RELOAD_MS_MAX = 1_000;

export interface LifecycleOptions {
  readonly store: ResilientStore;
  readonly own: LocalState;
  /** Only called on the very first start, when the credential is the only way to identify the account. */
  credential(): Promise<Credential>;
  /**
   * Without locks, a takeover by another client can only be detected through the fence, and we cannot detect when the
   * owner exits.
   */
  readonly locks: LockPort | undefined;
  /** Set if a tab that does not own the data can follow the owner. Such a tab counts as passive in this class. */
  readonly tabs: TabGroup | undefined;
  /** Returns the name of the lock for an account's data. */
  readonly lockName: (userId: UserId) => string;
  readonly host: Pick<HostPort, 'after'>;
  /** Runs in every role, because a passive tab also shows messages. */
  readonly expiry: Pick<ExpiryScheduler, 'load' | 'start' | 'stop'>;
  readonly hooks: LifecycleHooks;
}

/** Listed in the order in which startup calls them. */
export interface LifecycleHooks {
  /** Called once the account is known. */
  onIdentified(userId: UserId): void;
  /** Called with the data for the first screen, if it has been cached. */
  shelf(first: FirstScreen | undefined): void;
  loadOutbox(): Promise<void>;
  /** Called once the first screen can be shown and the user is allowed to write. */
  onRunning(): void;
  /** Called with each batch of conversations loaded from the cache. */
  onLogs(logs: readonly ConversationLog[]): void;
  /** Called when the whole cache is loaded. The client may connect unless it has lost ownership in the meantime. */
  onLoaded(loaded: LoadedCache): void;
  /** Called when another client has taken ownership, so writes must stop. Resolves under the same conditions as `halt`. */
  onPassive(): Promise<void>;
  /** Stops all activity but keeps the visible state. */
  halt(): Promise<void>;
  /** Called when the loaded state is no longer valid, so the outbox and the sync must be recreated. */
  onReset(): void;
  /** Called when this client has taken over the data. */
  onTakeover(): void;
  /** Called when the previous owner has signed out and removed the data, so the account is gone. */
  signedOut(): void;
}

export class Lifecycle {
  readonly #options: LifecycleOptions;
  readonly #hooks: LifecycleHooks;
  #lease: Lease | undefined;
  /** True once the first screen is shown. From then on, the user can write if this tab owns the data. */
  #isRunning = false;
  #isPassive = false;
  /** True if another client took ownership during startup. */
  #isLost = false;
  #starting: Promise<void> | undefined;
  #loading: Promise<void> | undefined;
  #halting: Promise<void> | undefined;
  #takingOver: Promise<void> | undefined;
  /** Used to abort the wait for ownership while another tab owns the data. */
  #waiting: AbortController | undefined;
  /** Incremented on each stop and takeover, which invalidates any earlier start. */
  #generation = 0;
  #releasesLeft = RELEASES_MAX;

  constructor(options: LifecycleOptions) {
    this.#options = options;
    this.#hooks = options.hooks;
  }

  /** Whether another client owns the data. */
  get isPassive(): boolean {
    return this.#isPassive;
  }

  start(): Promise<void> {
    this.#starting ??= this.#start(this.#generation).catch((error: unknown) => {
      this.#starting = undefined;
      throw error;
    });
    return this.#starting;
  }

  /** Resolves once all timers have been cleared, all locks released and all stores closed. */
  async stop(): Promise<void> {
    await this.#stop(async () => undefined);
  }

  /**
   * Stops the client and removes all data from the device. The next tab to take ownership will not find an account, so
   * the other tabs are signed out too. A passive tab takes ownership first, because otherwise anything that the owner
   * wrote in the meantime would survive the wipe.
   */
  async stopAndWipe(userId: UserId): Promise<void> {
    if (this.#isPassive) await this.#claim(userId, this.#generation);
    await this.#stop(async () => {
      const { store, own } = this.#options;
      await store.open();
      await store.wipe('cache');
      await store.wipe('own');
      own.clear();
    });
  }

  async #stop(last: () => Promise<void>): Promise<void> {
    this.#generation += 1;
    const starting = this.#starting;
    this.#starting = undefined;
    this.#isRunning = false;
    this.#waiting?.abort();
    this.#options.tabs?.close();
    this.#options.expiry.stop();
    const lease = this.#lease;
    this.#lease = undefined;
    try {
      await this.#hooks.halt();
      // A start that is in progress will notice that it has been invalidated. Only the very first start can be blocked
      // waiting for a credential.
      if (this.#options.own.identity !== undefined) await starting?.catch(() => undefined);
      await this.#takingOver?.catch(() => undefined);
      await this.#loading?.catch(() => undefined);
      this.#hooks.onReset();
      await last();
      await this.#options.store.close();
    } finally {
      lease?.release();
    }
  }

  /** Called when another client owns the data. This client keeps showing its data but stops writing. */
  becomePassive(): void {
    // A client that is still starting becomes passive as soon as there is something to show.
    if (!this.#isRunning) this.#isLost = true;
    else if (!this.#isPassive) {
      this.#isPassive = true;
      this.#halting = this.#hooks.onPassive().catch(() => undefined);
      // A former leader that wakes up can replace the connection of the tab that has the lock. Releasing the lock starts
      // another takeover.
      if (
        this.#options.tabs !== undefined &&
        this.#lease !== undefined &&
        this.#releasesLeft-- > 0
      ) {
        this.#lease.release();
        this.#lease = undefined;
      }
      this.#wait();
    }
  }

  /** Makes a passive tab the owner and loads the previous owner's data. Concurrent calls share one takeover. */
  async takeOver(userId: UserId): Promise<void> {
    await (this.#isPassive ? this.#takeOverOnce(userId, undefined) : this.#takingOver);
  }

  #takeOverOnce(userId: UserId, granted: Lease | undefined): Promise<void> {
    this.#takingOver ??= this.#takeOver(userId, granted).finally(() => {
      this.#takingOver = undefined;
    });
    return this.#takingOver;
  }

  async #takeOver(userId: UserId, granted: Lease | undefined): Promise<void> {
    this.#generation += 1;
    const life = this.#generation;
    this.#isRunning = false;
    this.#waiting?.abort();
    this.#lease?.release();
    this.#lease = undefined;
    const follower = this.#options.tabs?.beginTakeover();
    // Wait for this client's last writes as owner to fail against the old fence, so that those failures are not
    // attributed to the new fence.
    await this.#halting;
    await this.#loading?.catch(() => undefined);
    await this.#claim(userId, life, granted);
    if (life !== this.#generation) return;
    if (follower !== undefined) return this.#promote(follower, life);
    this.#hooks.onReset();
    if (await this.#isSignedOut()) return this.#onSignedOut();
    await this.#load(life);
    if (life === this.#generation) this.#hooks.onTakeover();
  }

  /** A follower stays usable while it loads the data. It remains a follower if another tab takes the lock meanwhile. */
  async #promote(follower: Promotable, life: number): Promise<void> {
    if (await this.#isSignedOut()) {
      this.#options.tabs?.close();
      await this.#hooks.halt();
      this.#hooks.onReset();
      return this.#onSignedOut();
    }
    await follower.promote(() => {
      if (life !== this.#generation) return false;
      this.#isRunning = true;
      this.#isPassive = this.#isLost || this.#lease === undefined;
      return !this.#isPassive;
    });
  }

  /** Whether the previous owner removed the data. This cannot be determined if the store has failed. */
  async #isSignedOut(): Promise<boolean> {
    const { store, own } = this.#options;
    const { identity } = own;
    await own.loadIdentity();
    if (own.identity !== undefined || !store.isSaved) {
      own.identity ??= identity;
      return false;
    }
    own.clear();
    return true;
  }

  /** Releases the lock, so that the next waiting tab also finds out about the sign-out. */
  #onSignedOut(): void {
    this.#starting = undefined;
    this.#isPassive = false;
    this.#options.expiry.stop();
    this.#lease?.release();
    this.#lease = undefined;
    this.#hooks.signedOut();
  }

  /** Queues for the lock if another tab has taken it. */
  #wait(): void {
    const userId = this.#options.own.identity?.userId;
    if (this.#lease !== undefined || userId === undefined) return;
    this.#waiting?.abort();
    const waiting = new AbortController();
    this.#waiting = waiting;
    // The wait was aborted or the takeover failed. `takeOver` can recover from either.
    this.#waitForLock(userId, waiting.signal).catch(() => undefined);
  }

  async #waitForLock(userId: UserId, signal: AbortSignal): Promise<void> {
    const { locks, lockName } = this.#options;
    while (!signal.aborted) {
      const lease = await locks?.wait?.(lockName(userId), signal);
      if (lease === undefined || signal.aborted) return lease?.release();
      // A reloaded page can follow this tab, so a follower does not wait for it.
      const isFollowing = this.#options.tabs?.isFollowing === true;
      if (isFollowing || (await this.#isAbandoned(lease, signal)))
        return this.#takeOverOnce(userId, lease);
    }
  }

  /** Resolves to false if the page that owned the data was reloaded, or if the wait was aborted. */
  #isAbandoned(lease: Lease, signal: AbortSignal): Promise<boolean> {
    return new Promise((resolve) => {
      let isOver = false;
      const end = (isLeft: boolean): void => {
        if (isOver) return;
        isOver = true;
        cancel();
        if (!isLeft) lease.release();
        resolve(isLeft);
      };
      const cancel = this.#options.host.after(RELOAD_MS_MAX, () => end(true));
      signal.addEventListener('abort', () => end(false), { once: true });
      lease.lost.then(() => end(false)).catch(() => undefined);
    });
  }

  async #start(life: number): Promise<void> {
    const { store, own, tabs, locks, lockName, expiry } = this.#options;
    await store.open();
    await Promise.all([own.loadIdentity(), expiry.load()]);
    if (life === this.#generation) expiry.start();
    if (own.identity === undefined) {
      const { userId, deviceId = '' } = await this.#options.credential();
      if (life !== this.#generation) return;
      await this.#claim(userId, life);
      if (life !== this.#generation) return;
      own.setIdentity({ userId, deviceId });
      tabs?.open(lockName(userId));
    } else {
      const { userId } = own.identity;
      if (life === this.#generation) tabs?.open(lockName(userId));
      const lease = tabs && (await locks?.tryTake?.(lockName(userId)));
      if (tabs && !lease && life === this.#generation && (await tabs.follow(lockName(userId)))) {
        if (life !== this.#generation) return;
        this.#isRunning = this.#isPassive = true;
        return this.#wait();
      }
      await this.#claim(userId, life, lease);
    }
    if (life === this.#generation) await this.#load(life);
  }

  /**
   * Takes the lock, then the fence. If another tab takes the lock in between, that tab may end up with the older fence,
   * and both tabs would become passive. In that case, this tab takes both again.
   */
  async #claim(userId: UserId, life: number, granted?: Lease): Promise<void> {
    const { locks, lockName } = this.#options;
    for (let i = 0; i < CLAIMS_MAX; i++) {
      const lease =
        i === 0 && granted !== undefined ? granted : await locks?.take(lockName(userId));
      if (life !== this.#generation) return lease?.release();
      this.#lease = lease;
      this.#isLost = false;
      lease?.lost
        .then(() => {
          if (this.#lease === lease) this.#onLeaseLost();
        })
        .catch(() => undefined);
      await this.#options.store.claim();
      if (!this.#isLost) return;
    }
  }

  #onLeaseLost(): void {
    this.#lease = undefined;
    // The fence or the server may already have reported the loss.
    if (this.#isPassive) this.#wait();
    else this.becomePassive();
  }

  /**
   * Loads this device's local state and the first screen. The rest of the cache and then the network connection follow
   * in the background.
   */
  async #load(life: number): Promise<void> {
    const { store, own } = this.#options;
    const userId = own.identity?.userId ?? '';
    const [first] = await Promise.all([loadFirstScreen(store, userId), own.load()]);
    if (life !== this.#generation) return;
    this.#hooks.onIdentified(userId);
    this.#hooks.shelf(first);
    await this.#hooks.loadOutbox();
    if (life !== this.#generation) return;
    this.#isRunning = true;
    this.#isPassive = false;
    this.#hooks.onRunning();
    if (this.#isLost) this.becomePassive();
    this.#loading = this.#loadRest(life);
    // Avoid an unhandled rejection. Callers that await the promise still see the error.
    this.#loading.catch(() => undefined);
    // If the first screen was not cached, there is nothing to show until the rest has loaded.
    if (first === undefined) await this.#loading;
  }

  async #loadRest(life: number): Promise<void> {
    const loaded = await loadCache(this.#options.store, (logs) => {
      if (life === this.#generation) this.#hooks.onLogs(logs);
    });
    if (life === this.#generation) this.#hooks.onLoaded(loaded);
  }
}
