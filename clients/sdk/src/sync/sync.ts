/**
 * Drives the sync state machine. Events are processed in batches: the required data is read from the cache, the state
 * machine processes the events, and all changes are written in one transaction along with the sync token that covers
 * them. Also fetches anything that is still needed from the server: the conversation list, a conversation's changes, or
 * a stale resource.
 */
import { CachePages, type PageSpan, getMessageSize } from './cache-pages.ts';
import type {
  ConversationId,
  Message,
  Sequence,
  SyncConversationAnswer,
} from '../protocol/contract.ts';
import { ClientError, isPermanentError, getReason, getRetryAfterMs } from '../protocol/errors.ts';
import { getExpireTimeMs } from '../log/expiry.ts';
import { getThreadFields } from '../log/thread-summary.ts';
import { expireBatch, relabelOldTombstones } from './expire-batch.ts';
import { CLOCK_ERROR_MS, type ExpiryScheduler } from './expiry-scheduler.ts';
import { pickChecks } from './pick-checks.ts';
import type { HostPort } from '../host.ts';
import { MessageBatch, type MessageSizeDelta } from '../log/message-batch.ts';
import type { Span } from '../log/ranges.ts';
import { readPages } from './read-pages.ts';
import type { ResilientStore } from '../storage/resilient-store.ts';
import { type CacheTable, type StorePut, under } from '../storage/store-port.ts';
import {
  createOutcome,
  recordErased,
  type SyncEvent,
  SyncMachine,
  type RequiredMessages,
  type SyncOutcome,
  type SyncPorts,
} from './sync-machine.ts';
import { callWithOptionalFields, type OptionalFieldsClient } from '../protocol/optional-fields.ts';

/** The maximum number of events per transaction. */
const BATCH_MAX = 64;
/**
 * The maximum number of pushes waiting to be applied. If this is exceeded, the client disconnects and resumes from the
 * stored token.
 */
export const QUEUE_MAX = 4_096;
const SYNCS_AT_ONCE = 6;
/** The maximum number of pages fetched but not yet stored. Above this, fetching pauses until they are stored. */
const PAGES_WAITING_MAX = 8;
const SYNC_RETRY_MS = 2_000;
/** The delay between partial lists doubles up to this limit. */
const RELIST_MS_MAX = 30_000;
/** How long a sync waits for rows, which usually arrive right after their resource. */
const GRACE_MS = 150;
/** After the server is restored from a backup, the maximum number of this user's messages to check per conversation. */
const OWN_KEPT_MAX = 200;
const LATE_MS = 5_000;
/**
 * A sync that is further behind omits thread replies, because it would return only the last few. A shorter one includes
 * them, so that they notify the user.
 */
const REPLIES_BEHIND_MAX = 200;

export interface BatchDecryptor {
  /**
   * Replaces encrypted content with its plaintext before the sync state machine receives the batch, and adds events for
   * any other resulting changes. `puts` are written with the batch. Returns undefined if there is nothing to wait for.
   */
  open(batch: SyncEvent[], puts: StorePut<CacheTable>[]): Promise<void> | undefined;
  /** Adds the writes that remove what else the device knows about messages that expired on it. */
  expire(
    id: ConversationId,
    sequences: readonly Sequence[],
    puts: StorePut<CacheTable>[],
  ): Promise<void>;
}

/** `key` is known only for a cached message. */
export interface RemovedMessages extends Span {
  readonly key?: string | undefined;
}

export interface SyncHooks {
  readonly client: OptionalFieldsClient & {
    isReady(): boolean;
    readonly sealed: BatchDecryptor | undefined;
    readonly expiry: ExpiryScheduler;
  };
  /** Called before the write for messages that were deleted, hidden or cleared, or that expired. */
  onRemoved?(id: ConversationId, removed: RemovedMessages): void;
  /** Called before the write, as soon as the UI can be updated. */
  changed(outcome: SyncOutcome, messages: MessageBatch): void;
  /** Called after the write, once it is safe to acknowledge the stored messages to the server. */
  onStored(outcome: SyncOutcome, messages: MessageBatch): void;
  onEvicted?(ids: Iterable<ConversationId>): void;
  listed(): void;
  /** Called when too many pushes are queued. The connection must restart from the stored token. */
  onOverflow(): void;
  /** Whether any part of this page is visible in a window. Visible pages are not evicted. */
  isShown(page: PageSpan): boolean;
  getDelegate?(): SyncDelegate | undefined;
}

/** The encrypted conversations in a complete list, and the token that lists the changes since. */
export interface EncryptedList {
  readonly ids: readonly ConversationId[];
  readonly since: string;
}

/** Applies the events of a client that does not own the cache. */
export type SyncDelegate = Pick<Sync, 'push' | 'waitForQueue'>;

export class Sync {
  readonly machine: SyncMachine;
  /** Undefined until this instance has fetched a complete list. */
  encryptedList: EncryptedList | undefined;
  readonly #store: ResilientStore;
  readonly #host: HostPort;
  readonly #hooks: SyncHooks;
  readonly #me: () => string;
  #queue: SyncEvent[] = [];
  #running: Promise<void> = Promise.resolve();
  #isRunning = false;
  /** Messages that are already shown and are still being written to the cache. */
  #unwritten: MessageBatch | undefined;
  readonly #pages: CachePages;
  #hasPages = false;
  /** Conversations waiting for Sync.SyncConversation, longest waiting first. */
  readonly #pending = new Set<ConversationId>();
  readonly #inFlight = new Set<ConversationId>();
  /** Conversations whose resource must be fetched, either shortly or on the next connection. */
  readonly #staleResources = new Set<ConversationId>();
  /** The subset of `#staleResources` that has a timer running. */
  readonly #refreshing = new Set<ConversationId>();
  readonly #timers = new Set<() => void>();
  /** Conversations with a delayed sync, each with its cancel function. */
  readonly #delayed = new Map<ConversationId, () => void>();
  #isListing = false;
  #listing: Promise<void> | undefined;
  #relistMs = SYNC_RETRY_MS;
  #cancelRelist: (() => void) | undefined;
  #isCaughtUp = false;
  #isStopped = false;
  #hasCheckedLeft = false;
  /** Incremented on each connection, so that work started on an earlier connection stops making requests. */
  #generation = 0;

  constructor(o: {
    store: ResilientStore;
    host: HostPort;
    ports: SyncPorts;
    hooks: SyncHooks;
    cacheBytesMax: number;
  }) {
    this.machine = new SyncMachine(o.ports);
    this.#me = () => o.ports.me();
    this.#pages = new CachePages(o.cacheBytesMax);
    this.#store = o.store;
    this.#host = o.host;
    this.#hooks = o.hooks;
  }

  push(event: SyncEvent): void {
    const delegate = this.#hooks.getDelegate?.();
    if (delegate) return delegate.push(event);
    if (this.#isStopped) {
      if (event.is === 'page') event.done(false);
      return;
    }
    if (this.#queue.length >= QUEUE_MAX && event.is === 'frame') {
      this.#queue = this.#queue.filter((each) => each.is !== 'frame');
      this.#hooks.onOverflow();
      return;
    }
    this.#queue.push(event);
    if (!this.#isRunning) this.#running = this.#run();
  }

  /** Resolves once the pushed events have been applied. */
  async waitForQueue(): Promise<void> {
    await (this.#hooks.getDelegate?.()?.waitForQueue() ?? this.#running);
  }

  /** Returns the messages that have not been written to the cache yet, and that a cache read would therefore miss. */
  getUnwritten(id: ConversationId): readonly Message[] {
    return [...(this.#unwritten?.changed().get(id)?.values() ?? [])];
  }

  /** Whether the conversation list is being fetched or is about to be. */
  get isListing(): boolean {
    return this.#isListing || this.machine.isListOwed;
  }

  /** Resolves once the list in flight, if any, has been stored or has failed. */
  async waitForList(): Promise<void> {
    if (!this.isListing) return;
    await this.settled();
    await this.#listing;
  }

  lost(): void {
    this.#generation += 1;
    this.#isCaughtUp = false;
    this.#isListing = false;
    this.#pending.clear();
    this.#refreshing.clear();
    this.#delayed.clear();
    for (const cancel of this.#timers) cancel();
    this.#timers.clear();
    // Frames from a closed connection are still valid, because they arrived before it closed.
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.lost();
    await this.#running;
  }

  /** Requests a conversation's changes now, for example because the user is viewing it. */
  syncNow(conversationId: ConversationId): void {
    this.#cancelDelayed(conversationId);
    this.#pending.add(conversationId);
    this.#pumpSyncs();
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    try {
      // `#isRunning` is cleared synchronously once the queue is empty.
      while (this.#queue.length > 0) {
        await this.#runBatch();
        while (this.#pages.isFull && (await this.#evict()));
      }
    } finally {
      this.#isRunning = false;
    }
  }

  /** Called when storage has failed and the cache is empty. */
  onStorageLost(): void {
    for (const log of this.machine.logs.values()) log.changeRanges(() => []);
    this.#pages.clear();
  }

  async #loadPages(): Promise<void> {
    this.#pages.load(await this.#store.readCache('pages', under()));
    this.#hasPages = true;
  }

  /**
   * Runs between batches, so that messages cannot be added to a page while it is being evicted. Returns false if there
   * is nothing to evict.
   */
  async #evict(): Promise<boolean> {
    const excess = this.#pages.findExcess((page) => this.#hooks.isShown(page));
    const puts: StorePut<CacheTable>[] = [];
    const touched = new Set<ConversationId>();
    for (const page of excess) {
      const { conversationId, span } = page;
      this.machine.logs.get(conversationId)?.evict(span);
      touched.add(conversationId);
      for (let sequence = span.from; sequence <= span.through; sequence++)
        puts.push({ table: 'messages', key: [conversationId, sequence] });
      puts.push(this.#pages.untrack(page));
    }
    puts.push(...this.#buildLogPuts(touched));
    this.#hooks.onEvicted?.(touched);
    // A FENCED error means that another tab now owns the cache and is responsible for limiting its size.
    await this.#store.writeCache(puts).catch(() => undefined);
    return excess.length > 0;
  }

  #buildLogPuts(ids: Iterable<ConversationId>): StorePut<CacheTable>[] {
    const puts: StorePut<CacheTable>[] = [];
    for (const id of ids) {
      const log = this.machine.logs.get(id);
      if (log?.isOnServer === true)
        puts.push({ table: 'conversations', key: [id], value: log.toRecord() });
    }
    return puts;
  }

  async #runBatch(): Promise<void> {
    const batch = this.#queue.splice(0, BATCH_MAX);
    if (!this.#hasPages) await this.#loadPages();
    const puts: StorePut<CacheTable>[] = [];
    const opening = this.#hooks.client.sealed?.open(batch, puts);
    if (opening !== undefined) await opening;
    const messages = new MessageBatch();
    for (const need of batch.flatMap((event) => this.machine.getNeeds(event)))
      await this.#read(need, messages);
    const outcome = createOutcome();
    const { expiry, sealed } = this.#hooks.client;
    const isDue = batch.some((event) => event.is === 'due');
    const scanned = isDue ? await this.#readDue(messages, outcome) : [];
    for (const event of batch) {
      if (event.is === 'ready') this.#confirmExpiries(outcome);
      this.machine.step(event, messages, outcome);
    }
    for (const [id, changed] of messages.changed())
      for (const [sequence, { deleted }] of changed) {
        const held = messages.getCached(id, sequence);
        if (deleted && !held?.deleted) recordErased(outcome, id, sequence, held);
      }
    const expired = expireBatch(messages, outcome, {
      me: this.#me(),
      nowMs: expiry.nowMs(),
      isCertain: expiry.isCertain,
      getLog: (id) => this.machine.logs.get(id),
    });
    this.#unwritten = messages;
    this.#hooks.changed(outcome, messages);
    // A message can expire on arrival, without ever having been scheduled.
    if (expired.size > 0) expiry.confirmTime();
    try {
      for (const [id, sequences] of expired) await sealed?.expire(id, sequences, puts);
      for (const page of scanned) {
        const { from, through } = page.span;
        const held = messages.of(page.conversationId);
        let dueMs = Infinity;
        for (let sequence = from; sequence <= through; sequence++)
          dueMs = Math.min(dueMs, getExpireTimeMs(held.get(sequence)));
        puts.push(this.#pages.setDue(page, dueMs));
      }
      if (isDue) expiry.schedule(this.#pages.nextDueMs);
      puts.push(...(await this.#buildPuts(outcome, messages)));
      await this.#store.writeCache(puts);
    } catch (error) {
      // A FENCED error means that this tab is now passive. It keeps displaying its data but must not report any of it
      // to the server.
      if (getReason(error) !== 'FENCED') throw error;
      for (const event of batch) if (event.is === 'page') event.done(false);
      return;
    } finally {
      this.#unwritten = undefined;
    }
    this.#hooks.onStored(outcome, messages);
    for (const done of outcome.afterwards) done();
    this.#scheduleWork(outcome);
  }

  /** Reads the pages that are due, along with the roots of their expired replies. */
  async #readDue(messages: MessageBatch, outcome: SyncOutcome): Promise<readonly PageSpan[]> {
    const { expiry } = this.#hooks.client;
    const nowMs = expiry.nowMs();
    const pages = this.#pages.findDue(nowMs);
    for (const { conversationId, span, isFromEarlierRelease } of pages) {
      const range = { from: [conversationId, span.from], through: [conversationId, span.through] };
      const pairs = await this.#store.readCache('messages', range);
      const held = pairs.map(({ value }) => value as Message);
      for (const message of held) messages.addCached(conversationId, message);
      const due = held.filter((message) => getExpireTimeMs(message) <= nowMs);
      const log = isFromEarlierRelease ? this.machine.logs.get(conversationId) : undefined;
      const isRelabeled = log && relabelOldTombstones(log, held, messages.of(conversationId));
      if (due.length > 0 || isRelabeled) outcome.touched.add(conversationId);
      const sequences = due.flatMap((message) => getThreadFields(message).threadRoot ?? []);
      await this.#read({ conversationId, sequences }, messages);
    }
    for (const { id, resource } of this.machine.logs.values())
      if (getExpireTimeMs(resource.lastMessage) <= nowMs) outcome.touched.add(id);
    return pages;
  }

  /** Call this once the server's time is known. Restores the messages that a wrong device clock removed. */
  #confirmExpiries(outcome: SyncOutcome): void {
    const nowMs = this.#hooks.client.expiry.nowMs();
    for (const log of this.machine.logs.values()) {
      const { id: conversationId, unconfirmed } = log;
      if (unconfirmed === undefined) continue;
      // A former member cannot fetch anything again, and keeps the rest of the cached history.
      if (unconfirmed.untilMs > nowMs + CLOCK_ERROR_MS && log.resource.me?.role !== '')
        this.push({ is: 'truncated', conversationId, first: 0, restored: unconfirmed.ranges });
      else log.unconfirmed = undefined;
      outcome.touched.add(conversationId);
    }
  }

  async #read(need: RequiredMessages, messages: MessageBatch): Promise<void> {
    const { conversationId, sequences } = need;
    if (sequences.length === 0) return;
    const sorted = [...new Set(sequences)].sort((a, b) => a - b);
    // Read nearby sequence numbers as a single range, and the rest individually.
    for (let i = 0; i < sorted.length;) {
      let j = i;
      while (j + 1 < sorted.length && (sorted[j + 1] ?? 0) - (sorted[j] ?? 0) <= 8) j += 1;
      const pairs = await this.#store.readCache('messages', {
        from: [conversationId, sorted[i] ?? 0],
        through: [conversationId, sorted[j] ?? 0],
      });
      for (const pair of pairs) messages.addCached(conversationId, pair.value as Message);
      i = j + 1;
    }
  }

  async #buildPuts(outcome: SyncOutcome, messages: MessageBatch): Promise<StorePut<CacheTable>[]> {
    const puts: StorePut<CacheTable>[] = [];
    const weights: MessageSizeDelta[] = [];
    for (const restarted of outcome.begunAnew) {
      const { conversationId } = restarted;
      const pairs = await this.#store.readCache('messages', under(conversationId));
      const held = pairs.map(({ value }) => value as Message);
      for (const message of held) {
        const { sequence } = message;
        puts.push({ table: 'messages', key: [conversationId, sequence] });
        weights.push({ conversationId, sequence, timeMs: 0, bytes: -getMessageSize(message) });
      }
      const me = this.#me();
      restarted.own = held.filter(({ senderUserId }) => senderUserId === me).slice(-OWN_KEPT_MAX);
    }
    puts.push(...messages.getPuts());
    for (const [id, changed] of messages.changed())
      for (const message of changed.values())
        if (message.deleted) this.#hooks.onRemoved?.(id, toRemoved(message));
    for (const { conversationId, sequences } of outcome.erased?.values() ?? [])
      for (const sequence of sequences)
        this.#hooks.onRemoved?.(conversationId, toRemoved({ sequence }));
    weights.push(...messages.sizeDeltas(getMessageSize));
    for (const { conversationId, span } of outcome.trimmed) {
      this.#hooks.onRemoved?.(conversationId, span);
      const pairs = await this.#store.readCache('messages', {
        from: [conversationId, span.from],
        through: [conversationId, span.through],
      });
      for (const { key, value } of pairs) {
        puts.push({ table: 'messages', key });
        this.#hooks.onRemoved?.(conversationId, toRemoved(value as Message));
        const bytes = -getMessageSize(value as Message);
        weights.push({ conversationId, sequence: Number(key[1]), timeMs: 0, bytes });
      }
    }
    puts.push(...this.#pages.track(weights), ...this.#buildLogPuts(outcome.touched));
    if (outcome.syncToken !== undefined)
      puts.push({ table: 'meta', key: ['token'], value: { syncToken: outcome.syncToken } });
    return puts;
  }

  #scheduleWork(outcome: SyncOutcome): void {
    if (outcome.isCaughtUp) this.#isCaughtUp = true;
    if (outcome.needsList) this.#startList();
    for (const id of outcome.resources) this.#refresh(id);
    // These were missing from the full list. Only the server knows whether this user is still a member.
    for (const id of outcome.absent) this.#refresh(id);
    if (outcome.isCaughtUp) {
      for (const log of this.machine.logs.values()) if (log.isDoubtful) this.#refresh(log.id);
      for (const id of this.#staleResources) this.#refresh(id);
      if (!this.#hasCheckedLeft) this.#checkLeft();
    }
    if (outcome.isCaughtUp) for (const id of outcome.syncs) this.#pending.add(id);
    else for (const id of outcome.syncs) this.#delaySync(GRACE_MS, id);
    for (const id of outcome.lateSyncs) this.#delaySync(LATE_MS, id);
    this.#pumpSyncs();
  }

  /** The server does not notify a former member when the conversation is deleted later. */
  #checkLeft(): void {
    this.#hasCheckedLeft = true;
    const left = [...this.machine.logs.values()].filter(
      ({ resource }) => resource.me?.role === '' && !resource.deleted,
    );
    for (const { id } of pickChecks(left, this.#host.nowMs())) this.#refresh(id);
  }

  #delaySync(ms: number, id: ConversationId): void {
    // Until `caughtUp`, the missing rows are still in flight, and we check every conversation afterward anyway. A sync
    // that is already running does the same check when it finishes.
    if (!this.#isCaughtUp || this.#inFlight.has(id)) return;
    if (this.#delayed.has(id) || this.#pending.has(id)) return;
    this.#delayed.set(
      id,
      this.#setTimer(ms, () => this.syncNow(id)),
    );
  }

  #cancelDelayed(id: ConversationId): void {
    this.#delayed.get(id)?.();
    this.#delayed.delete(id);
  }

  #setTimer(ms: number, fn: () => void): () => void {
    const stop = this.#host.after(ms, () => {
      this.#timers.delete(cancel);
      fn();
    });
    const cancel = (): void => {
      this.#timers.delete(cancel);
      stop();
    };
    this.#timers.add(cancel);
    return cancel;
  }

  #pumpSyncs(): void {
    if (!this.#hooks.client.isReady() || this.#isStopped) return;
    for (const id of this.#pending) {
      if (this.#inFlight.size >= SYNCS_AT_ONCE) return;
      if (this.#inFlight.has(id)) continue;
      this.#pending.delete(id);
      if (this.machine.logs.get(id)?.owesSync !== true) continue;
      this.#cancelDelayed(id);
      this.#inFlight.add(id);
      const { pushCount } = this.machine;
      this.syncOne(id)
        .then(() => GRACE_MS)
        .catch((error: unknown) => this.#onSyncFailed(id, error, pushCount))
        .then((againMs) => this.#onSyncEnded(id, againMs))
        .catch(() => undefined);
    }
  }

  /** Another sync may be needed, either because newer rows arrived after the read or because this sync failed. */
  #onSyncEnded(id: ConversationId, againMs: number): void {
    this.#inFlight.delete(id);
    if (this.machine.logs.get(id)?.owesSync === true) this.#delaySync(againMs, id);
    this.#pumpSyncs();
  }

  /** Fetches all pages of a conversation's changes. The cursor advances with the last page. */
  async syncOne(conversationId: ConversationId): Promise<void> {
    const log = this.machine.logs.get(conversationId);
    if (log === undefined) return;
    const requested = log.cursor;
    const cursor = { epoch: log.epoch, sequence: requested };
    const omits = log.mayOmitReplies && log.head - requested > REPLIES_BEHIND_MAX;
    let first: SyncConversationAnswer | undefined;
    await readPages(async (pageToken) => {
      const { pushCount } = this.machine;
      const request = {
        conversationId,
        limit: 50,
        ...(requested > 0 ? { cursor } : {}),
        ...(pageToken === '' ? {} : { pageToken }),
      };
      const answer = await callWithOptionalFields(
        this.#hooks.client,
        'Sync.SyncConversation',
        request,
        {
          omitMembers: true,
          ...(omits && { omitThreadReplies: true }),
        },
      );
      first ??= answer;
      this.push({
        is: 'synced',
        conversationId,
        answer: { ...getSyncBounds(first), ...answer },
        asked: requested,
        pushCount,
      });
      await this.#waitForStorage();
      return answer.nextPageToken ?? '';
    });
    await this.settled();
  }

  /** Applies backpressure when storage is slower than the network, so that pages do not pile up. */
  async #waitForStorage(): Promise<void> {
    if (this.#queue.length >= PAGES_WAITING_MAX) await this.settled();
  }

  /** Resolves once everything pushed so far has been applied and stored. */
  async settled(): Promise<void> {
    while (this.#isRunning) await this.#running;
  }

  /** Returns how long to wait before retrying the conversation, if it still needs a sync by then. */
  #onSyncFailed(conversationId: ConversationId, error: unknown, pushCount: number): number {
    const reason = getReason(error);
    if (reason === 'CURSOR_TRUNCATED' || reason === 'BAD_CURSOR') {
      const first = Number(error instanceof ClientError ? (error.metadata['first'] ?? 0) : 0);
      this.push({ is: 'truncated', conversationId, first });
    } else if (reason === 'NOT_A_MEMBER' || reason === 'CONVERSATION_UNKNOWN')
      this.push({ is: 'gone', conversationId, pushCount });
    // Also drop any sync requested in the meantime, because it would fail with the same error.
    this.#pending.delete(conversationId);
    return getRetryDelay(error);
  }

  #startList(): void {
    if (!this.#isListing) this.#listing = this.#fetchList().catch(() => undefined);
  }

  /** Fetches the full list. This happens initially, and when the token is too old to determine what changed. */
  async #fetchList(): Promise<void> {
    this.#isListing = true;
    this.#cancelRelist?.();
    const generation = this.#generation;
    try {
      let round: number;
      do {
        round = this.machine.listRound;
        await this.#fetchListOnce(generation, round);
        // Fetch the list again if we missed any changes after the server read it.
      } while (
        this.machine.isListOwed &&
        round !== this.machine.listRound &&
        generation === this.#generation
      );
    } catch (error) {
      if (generation !== this.#generation) return;
      this.#isListing = false;
      if (this.#hooks.client.isReady()) this.#relistAfter(getRetryDelay(error));
      return;
    }
    if (generation !== this.#generation) return;
    this.#isListing = false;
    // The client goes live with a partial list, so that the available conversations work in the meantime.
    if (this.machine.isListOwed) {
      this.#relistAfter(this.#relistMs);
      this.#relistMs = Math.min(2 * this.#relistMs, RELIST_MS_MAX);
    } else this.#relistMs = SYNC_RETRY_MS;
    this.#hooks.listed();
    for (const log of this.machine.logs.values()) if (log.owesSync) this.#pending.add(log.id);
    this.#pumpSyncs();
  }

  #relistAfter(ms: number): void {
    this.#cancelRelist = this.#setTimer(ms, () => this.#startList());
  }

  async #fetchListOnce(generation: number, round: number): Promise<void> {
    const ids: ConversationId[] = [];
    await readPages(async (pageToken) => {
      // The next connection will start its own list fetch.
      if (generation !== this.#generation) return '';
      const { pushCount } = this.machine;
      const answer = await this.#hooks.client.call('Sync.ListConversations', {
        // The first page only needs to fill one screen.
        ...(pageToken === '' ? { pageSize: 30 } : { pageSize: 200, pageToken }),
        allowPartial: true,
      });
      for (const each of answer.conversations)
        if (each.encryption === 'mls') ids.push(each.conversationId);
      if (answer.syncToken) this.encryptedList = { ids, since: answer.syncToken };
      this.push({ is: 'listed', answer, round, pushCount });
      await this.#waitForStorage();
      return answer.nextPageToken ?? '';
    });
    await this.settled();
  }

  #refresh(conversationId: ConversationId, ms: number = GRACE_MS): void {
    this.#staleResources.add(conversationId);
    if (this.#refreshing.has(conversationId)) return;
    this.#refreshing.add(conversationId);
    // Wait briefly so that a burst of membership rows triggers only one fetch.
    this.#setTimer(ms, () => {
      this.#refreshing.delete(conversationId);
      const { pushCount } = this.machine;
      this.#hooks.client.call('Conversations.Get', { conversationId }).then(
        (resource) => this.#finishRefresh({ is: 'resource', resource, pushCount }, conversationId),
        (error: unknown) => this.#onRefreshFailed(conversationId, error, pushCount),
      );
    });
  }

  #onRefreshFailed(conversationId: ConversationId, error: unknown, pushCount: number): void {
    const isDeleted = error instanceof ClientError && error.metadata['deleted'] === 'true';
    const reason = getReason(error);
    if (reason === 'NOT_A_MEMBER' || reason === 'CONVERSATION_UNKNOWN')
      this.#finishRefresh(
        { is: 'gone', conversationId, checked: { isDeleted }, pushCount },
        conversationId,
      );
    else if (isPermanentError(error)) this.#staleResources.delete(conversationId);
    else if (this.#hooks.client.isReady()) this.#refresh(conversationId, getRetryDelay(error));
  }

  #finishRefresh(event: SyncEvent, conversationId: ConversationId): void {
    // If the resource was requested again in the meantime, we are still waiting for that response.
    if (!this.#refreshing.has(conversationId)) this.#staleResources.delete(conversationId);
    this.push(event);
  }
}

function getRetryDelay(error: unknown): number {
  return Math.max(SYNC_RETRY_MS, getRetryAfterMs(error));
}

/** The first page of a sync reports where the sync ends and which rows it skips. These values are applied after the last page. */
function getSyncBounds({
  cursor,
  hole,
  oldestOmittedRoot = 0,
}: SyncConversationAnswer): SyncConversationAnswer {
  return {
    oldestOmittedRoot,
    ...(cursor === undefined ? {} : { cursor }),
    ...(hole === undefined ? {} : { hole }),
  };
}

function toRemoved({ sequence, clientMessageId }: Message): RemovedMessages {
  return { from: sequence, through: sequence, key: clientMessageId };
}
