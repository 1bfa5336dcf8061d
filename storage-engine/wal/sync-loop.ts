/**
 * The sync thread's main loop. It receives a frame, encrypts, writes and syncs it, and then returns the same buffer.
 * Nothing else runs on this thread in the meantime. The thread's entry file just creates a disk, a WalWriter and a port
 * and passes them in. On any failure, the loop reports the error and terminates the process. Operations are never
 * retried.
 */
import type { Timer, Timers } from '../../core/clock.ts';
import { getFrameBody } from './frame.ts';
import type { WalWriter } from './wal-writer.ts';

/** A message from the store loop to the sync thread. */
export type SyncRequest =
  | { readonly kind: 'frame'; readonly frame: ArrayBuffer }
  | { readonly kind: 'trim'; readonly flushed: ReadonlyMap<number, number> }
  | { readonly kind: 'close' };

/** A message from the sync thread to the store loop. `started` is always the first message. */
export type SyncReply =
  | { readonly kind: 'started'; readonly isLow: boolean }
  | { readonly kind: 'synced'; readonly frame: ArrayBuffer }
  | { readonly kind: 'space'; readonly isLow: boolean }
  | { readonly kind: 'failed'; readonly error: SyncFailure }
  | { readonly kind: 'closed' };

/** A serializable form of an error. An error's class and fields are lost when it is copied between threads. */
interface SyncFailure {
  readonly reason: string;
  readonly message: string;
  readonly details: Readonly<Record<string, string | number>>;
}

/** Either end of a MessagePort, or a compatible object. */
export interface SyncPort<Out, In> {
  post(message: Out, transfer: readonly ArrayBuffer[]): void;
  onMessage(listen: (message: In) => void): void;
  close(): void;
}

interface SyncLoopDependencies {
  readonly port: SyncPort<SyncReply, SyncRequest>;
  readonly writer: WalWriter;
  readonly timers: Timers;
  /** Exits the process with a nonzero code after the failure has been reported. */
  readonly exit: (error: unknown) => void;
}

/** How long the log must be idle before its last frame is marked as synced. */
export const IDLE_MARK_MS = 50;
/** The number of ticks between free space checks. */
const SPACE_TICKS = 20;
/** After this many idle ticks, the thread goes to sleep until more work arrives, waking up only to check free space. */
const REST_AFTER_TICKS = 40;

export class SyncLoop {
  readonly #port: SyncPort<SyncReply, SyncRequest>;
  readonly #writer: WalWriter;
  readonly #timers: Timers;
  readonly #exit: (error: unknown) => void;
  #timer: Timer | undefined;
  #isIdle = true;
  #isDone = false;
  #ticks = 0;
  #idleTicks = 0;
  #isDormant = false;
  #flushed: ReadonlyMap<number, number> | undefined;

  constructor(deps: SyncLoopDependencies) {
    this.#port = deps.port;
    this.#writer = deps.writer;
    this.#timers = deps.timers;
    this.#exit = deps.exit;
  }

  /** Starts the first segment, sends `started` and begins serving requests. */
  start(): void {
    this.#guard(() => {
      this.#writer.start();
      this.#port.onMessage((message) => this.#guard(() => this.#receive(message)));
      this.#setTimer();
      this.#port.post({ kind: 'started', isLow: this.#writer.isLow }, []);
    });
  }

  #receive(message: SyncRequest): void {
    if (this.#isDone) return;
    switch (message.kind) {
      case 'frame':
        this.#writer.append(getFrameBody(message.frame));
        this.#isIdle = false;
        this.#port.post({ kind: 'synced', frame: message.frame }, [message.frame]);
        return this.#markActive();
      case 'trim':
        // Finding removable segments takes time, so defer it to a tick between frames.
        this.#flushed = message.flushed;
        return this.#markActive();
      case 'close':
        // Close before `#stop`, so that a disk failure at this point is still reported.
        this.#writer.close();
        this.#stop();
        // Removals must finish before the next process opens this directory.
        void this.#writer.discarded.then(() => {
          this.#port.post({ kind: 'closed' }, []);
          this.#port.close();
        });
        return;
    }
  }

  #tick(): void {
    if (this.#isDone) return;
    this.#writer.preallocate(this.#isIdle);
    if (this.#isIdle) this.#writer.tick();
    this.#isIdle = true;
    if (this.#flushed !== undefined) {
      this.#writer.trim(this.#flushed);
      this.#flushed = undefined;
    }
    const isSpaceDue = ++this.#ticks % SPACE_TICKS === 0 || this.#isDormant;
    if (isSpaceDue && this.#writer.checkSpace())
      this.#port.post({ kind: 'space', isLow: this.#writer.isLow }, []);
    // Keep ticking while a file is being prepared, because each tick only prepares part of it.
    if (this.#writer.isPreparing) this.#markActive();
    else if (++this.#idleTicks === REST_AFTER_TICKS) {
      this.#isDormant = true;
      this.#setTimer();
    }
  }

  #markActive(): void {
    this.#idleTicks = 0;
    if (!this.#isDormant) return;
    this.#isDormant = false;
    this.#setTimer();
  }

  #setTimer(): void {
    const periodMs = this.#isDormant ? SPACE_TICKS * IDLE_MARK_MS : IDLE_MARK_MS;
    this.#timer?.cancel();
    this.#timer = this.#timers.every(periodMs, () => this.#guard(() => this.#tick()));
  }

  #guard(run: () => void): void {
    try {
      run();
    } catch (thrown) {
      this.#fail(thrown);
    }
  }

  #fail(thrown: unknown): void {
    if (this.#isDone) return;
    this.#stop();
    this.#port.post({ kind: 'failed', error: toSyncFailure(thrown) }, []);
    this.#exit(thrown);
  }

  #stop(): void {
    this.#isDone = true;
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}

function toSyncFailure(thrown: unknown): SyncFailure {
  const message = thrown instanceof Error ? thrown.message : 'unknown failure';
  const isOurs = thrown instanceof Error && 'reason' in thrown && 'details' in thrown;
  if (!isOurs) return { reason: 'INVARIANT', message, details: {} };
  const details: Record<string, string | number> = {};
  for (const [name, value] of Object.entries(thrown.details ?? {}))
    if (typeof value === 'string' || typeof value === 'number') details[name] = value;
  return { reason: String(thrown.reason), message, details };
}
