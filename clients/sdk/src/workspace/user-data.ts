/** Synchronizes drafts, saved messages, unread marks and folders between the user's devices. */
import { computeBackoffMs } from '../../../../core/portable/backoff.ts';
import type { Client } from '../client-interface.ts';
import { getEngine } from '../client.ts';
import type { Engine } from '../engine.ts';
import { ClientError, getRetryAfterMs } from '../protocol/errors.ts';
import { callSafely } from '../store.ts';
import type { WriteListener } from '../tabs/tabs-port.ts';
import { watchTopic } from './account-summary.ts';
import { DraftSync } from './draft-sync.ts';
import { Folders } from './folders.ts';
import { refreshFollowedThreads } from './followed-threads.ts';
import { SavedMessages } from './saved-messages.ts';
import { UnreadMarks } from './unread-marks.ts';
import { type UserRecord, UserRecords } from './user-records.ts';

/** Changes apply immediately, also while offline, and are sent when the client is connected. */
export interface UserData {
  readonly saved: Omit<SavedMessages, 'refresh'>;
  readonly unread: Omit<UnreadMarks, 'refresh' | 'stop'>;
  readonly folders: Omit<Folders, 'refresh'>;
  /**
   * Synchronizes now, without waiting for a pause in typing. Resolves when the attempt has ended. A failed attempt is
   * retried in the background.
   */
  flush(): Promise<void>;
  stop(): void;
}

export interface UserDataOptions {
  /** Called when a change is undone because the server rejected it. `kind` is `saved`, `unread`, `folder` or `folderItem`. */
  readonly onRejected?: (error: ClientError, kind: string) => void;
}

const RETRY_MS = 1_000;
const RETRY_MS_MAX = 60_000;

/** Call this once, after `client.start()`. Resolves when the device's copy is loaded, without waiting for the network. */
export async function syncUserData(
  client: Client,
  options: UserDataOptions = {},
): Promise<UserData> {
  const sync = new UserDataSync(client, options);
  await sync.start();
  return sync;
}

class UserDataSync implements UserData {
  readonly saved: SavedMessages;
  readonly unread: UnreadMarks;
  readonly folders: Folders;
  readonly #client: Client;
  readonly #options: UserDataOptions;
  readonly #engine: Engine;
  readonly #records: UserRecords;
  readonly #drafts: DraftSync;
  #subscriptions: (() => void)[] = [];
  #lastRun = Promise.resolve();
  #isQueued = false;
  #isStopped = false;
  #needsLoad = false;
  #needsPull = true;
  #failures = 0;
  #cancelRetry: (() => void) | undefined;

  constructor(client: Client, options: UserDataOptions) {
    const engine = getEngine(client);
    const records = new UserRecords(engine);
    const source = { host: engine.host, records, write: this.#write.bind(this) };
    this.#client = client;
    this.#options = options;
    this.#engine = engine;
    this.#records = records;
    this.#drafts = new DraftSync({ engine, records, requestSync: () => this.#requestSync() });
    this.saved = new SavedMessages(source);
    this.unread = new UnreadMarks(source, engine, () => refreshFollowedThreads(client));
    this.folders = new Folders(source);
  }

  async start(): Promise<void> {
    this.#needsLoad = !this.#isOwner();
    await this.#load();
    const { connection } = this.#client;
    const { draftListeners } = this.#engine.own;
    draftListeners.add(this.#drafts.onLocalChange);
    const { tabs } = this.#engine;
    const onSharedWrite: WriteListener = (puts) => {
      if (!this.#records.applyShared(puts)) return;
      this.#refreshViews();
      this.#requestSync();
    };
    tabs?.writeListeners.add(onSharedWrite);
    this.#subscriptions = [
      () => tabs?.writeListeners.delete(onSharedWrite),
      () => draftListeners.delete(this.#drafts.onLocalChange),
      connection.subscribe(() => {
        // The tab that owns the data changes the stored copy.
        if (connection.get().passive || !this.#isOwner()) this.#needsLoad = true;
        else if (this.#needsLoad) this.#requestSync();
      }),
      watchTopic(this.#client, 'userData', (summary) => {
        this.#needsPull ||=
          !summary || this.#needsLoad || (summary.userDataRevision ?? 0) !== this.#records.cursor;
        this.#requestSync();
      }),
    ];
  }

  flush(): Promise<void> {
    this.#drafts.endTyping();
    this.#needsPull = true;
    this.#requestSync();
    return this.#lastRun;
  }

  stop(): void {
    this.#isStopped = true;
    for (const unsubscribe of this.#subscriptions.splice(0)) unsubscribe();
    this.#drafts.endTyping();
    this.unread.stop();
    this.#cancelRetry?.();
  }

  #write(changes: readonly UserRecord[]): void {
    if (!this.#engine.mayWrite())
      throw new ClientError('REPLACED', 'another client instance took over: call takeOver()');
    this.#records.enqueue(changes);
    this.#refreshViews();
    this.#requestSync();
  }

  /** Runs never overlap, and at most one waits. */
  #requestSync(): void {
    if (this.#isQueued) return;
    this.#isQueued = true;
    this.#lastRun = this.#lastRun
      .then(() => this.#sync())
      .catch((error: unknown) => this.#scheduleRetry(error));
  }

  async #sync(): Promise<void> {
    this.#isQueued = false;
    this.#cancelRetry?.();
    if (this.#isStopped || !this.#isOwner()) return;
    if (this.#needsLoad) await this.#load();
    this.#needsLoad = false;
    if (!this.#canSync()) return;
    if (this.#needsPull) {
      this.#needsPull = false;
      await this.#records.pull();
    }
    await this.#records.push((...args) => callSafely(() => this.#options.onRejected?.(...args)));
    this.#refreshViews();
    await this.#drafts.reconcileAll();
    this.#failures = 0;
  }

  #scheduleRetry(error: unknown): void {
    // A failed write may have been applied, or may have conflicted with another device's write.
    this.#needsPull = true;
    if (!this.#canSync()) return;
    const backoffMs = computeBackoffMs(this.#failures++, RETRY_MS, RETRY_MS_MAX);
    const delayMs = Math.max(backoffMs, getRetryAfterMs(error));
    this.#cancelRetry = this.#engine.host.after(delayMs, () => this.#requestSync());
  }

  #isOwner(): boolean {
    return this.#engine.mayWrite() && this.#engine.tabs?.isFollowing !== true;
  }

  #canSync(): boolean {
    const { connection, features } = this.#client;
    return (
      !this.#isStopped &&
      connection.get().phase === 'live' &&
      features.get()?.has('userData') === true
    );
  }

  async #load(): Promise<void> {
    await Promise.all([this.#records.load(), this.#drafts.load()]);
    this.#refreshViews();
  }

  #refreshViews(): void {
    this.saved.refresh();
    this.unread.refresh();
    this.folders.refresh();
  }
}
