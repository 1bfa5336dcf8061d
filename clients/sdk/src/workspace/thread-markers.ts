/** Stores the read markers of threads on this device until the server confirms them, and sends them one at a time. */
import { computeBackoffMs } from '../../../../core/portable/backoff.ts';
import type { Engine } from '../engine.ts';
import type { ConversationId, Sequence } from '../protocol/contract.ts';
import { getRetryAfterMs, isPermanentError } from '../protocol/errors.ts';
import { under } from '../storage/store-port.ts';

export interface ThreadMarker {
  readonly conversationId: ConversationId;
  readonly root: Sequence;
  readonly readThrough: Sequence;
}

interface StoredMarker extends ThreadMarker {
  /** After a restore from backup, the sequence numbers refer to other messages. */
  readonly epoch: number;
}

interface Listener {
  onMarker(marker: ThreadMarker, change: 'queued' | 'rejected'): void;
  /** Called when the queue is empty, or has to wait for a retry or a connection. */
  onIdle(): void;
}

const KEY = 'threadRead';
/** A thread whose marker does not fit stays unread. */
const MARKERS_MAX = 10_000;
const RETRY_MS = 1_000;
const RETRY_MS_MAX = 60_000;

const queues = new WeakMap<Engine, ThreadMarkers>();

/** The first call also sends the markers that an earlier run has left. */
export function getThreadMarkers(engine: Engine): ThreadMarkers {
  const queue = queues.get(engine) ?? new ThreadMarkers(engine);
  queues.set(engine, queue);
  return queue;
}

export function getThreadKey(thread: Pick<ThreadMarker, 'conversationId' | 'root'>): string {
  return `${thread.conversationId}/${thread.root}`;
}

class ThreadMarkers {
  readonly listeners: Set<Listener> = new Set();
  /** By `getThreadKey`. */
  readonly pending: Map<string, StoredMarker> = new Map();
  readonly #engine: Engine;
  readonly #onRejected = new WeakMap<StoredMarker, () => void>();
  #isLive = false;
  #isSending = false;
  #failures = 0;
  #cancelRetry: (() => void) | undefined;

  constructor(engine: Engine) {
    this.#engine = engine;
    engine.connection.state.subscribe(() => this.#onConnection());
    this.#onConnection();
  }

  /** True if the thread's marker is part of the current run of requests, which ends with `onIdle`. */
  isSending(key: string): boolean {
    return this.#isSending && this.pending.has(key);
  }

  add(marker: ThreadMarker, onRejected: () => void): void {
    const stored = { ...marker, epoch: this.#engine.getLog(marker.conversationId)?.epoch ?? 0 };
    if (!this.#engine.mayWrite() || this.pending.size >= MARKERS_MAX) return onRejected();
    if (!this.#enqueue(stored)) return;
    this.#onRejected.set(stored, onRejected);
    this.#engine.own.write([{ table: 'meta', key: toStoreKey(stored), value: stored }]);
    void this.#send();
  }

  /** Returns false if a marker that is at least as high is already queued. */
  #enqueue(marker: StoredMarker): boolean {
    const known = this.pending.get(getThreadKey(marker));
    if (known?.epoch === marker.epoch && known.readThrough >= marker.readThrough) return false;
    if (known !== undefined) this.#remove(known);
    this.pending.set(getThreadKey(marker), marker);
    for (const listener of this.listeners) listener.onMarker(marker, 'queued');
    return true;
  }

  #remove(marker: StoredMarker): void {
    if (this.pending.get(getThreadKey(marker)) !== marker) return;
    this.pending.delete(getThreadKey(marker));
    this.#engine.own.write([{ table: 'meta', key: toStoreKey(marker) }]);
  }

  #onConnection(): void {
    const isLive = this.#engine.connection.state.get().phase === 'live';
    if (isLive === this.#isLive) return;
    this.#isLive = isLive;
    this.#cancelRetry?.();
    this.#cancelRetry = undefined;
    // After a failure, the next connection loads the markers.
    if (isLive) this.#load().catch(() => undefined);
  }

  /** Includes the markers of tabs that have closed since the last connection. */
  async #load(): Promise<void> {
    void this.#send();
    for (const { value } of await this.#engine.own.readMeta(under(KEY)))
      this.#enqueue(value as StoredMarker);
    await this.#send();
  }

  async #send(): Promise<void> {
    if (this.#isSending || this.#cancelRetry !== undefined) return;
    this.#isSending = true;
    // The iterator also visits the markers that are added meanwhile.
    for (const marker of this.pending.values())
      if (!this.#engine.isReady() || !(await this.#sendOne(marker))) break;
    this.#isSending = false;
    for (const listener of this.listeners) listener.onIdle();
  }

  /** Returns false if the marker has to wait for a retry or for the next connection. */
  async #sendOne(marker: StoredMarker): Promise<boolean> {
    const { epoch, ...request } = marker;
    const current = this.#engine.getLog(marker.conversationId)?.epoch ?? epoch;
    try {
      if (epoch === 0 || epoch === current)
        await this.#engine.callWhenReady('Threads.Update', request);
      else this.#reject(marker);
    } catch (error) {
      if (!isPermanentError(error)) {
        this.#scheduleRetry(marker, error);
        return false;
      }
      this.#reject(marker);
    }
    this.#failures = 0;
    this.#remove(marker);
    return true;
  }

  #reject(marker: StoredMarker): void {
    this.#remove(marker);
    this.#onRejected.get(marker)?.();
    for (const listener of this.listeners) listener.onMarker(marker, 'rejected');
  }

  #scheduleRetry(marker: StoredMarker, error: unknown): void {
    // One unavailable conversation must not block the others.
    const key = getThreadKey(marker);
    if (this.pending.get(key) === marker && this.pending.delete(key)) this.pending.set(key, marker);
    if (!this.#isLive) return;
    const backoffMs = computeBackoffMs(this.#failures++, RETRY_MS, RETRY_MS_MAX);
    this.#cancelRetry = this.#engine.host.after(Math.max(backoffMs, getRetryAfterMs(error)), () => {
      this.#cancelRetry = undefined;
      void this.#send();
    });
  }
}

/** The key includes the position, so that one tab's confirmation cannot delete another tab's higher marker. */
function toStoreKey({ conversationId, root, readThrough }: ThreadMarker): (string | number)[] {
  return [KEY, conversationId, root, readThrough];
}
