/**
 * A Wal that runs in the caller's thread, for the simulator. `defer` decides when a frame is synced, so a simulated
 * disk can be slow and a crash can occur between write and sync.
 */
import type { Index, ShardId } from '../../core/ids.ts';
import { invariant } from '../../core/invariant.ts';
import type { Wal, WalListener } from '../contract.ts';
import { getFrameBody } from './frame.ts';
import type { WalWriter } from './wal-writer.ts';

interface LocalWalDependencies {
  readonly writer: WalWriter;
  readonly listener: WalListener;
  /** Runs the callback in a later event loop iteration. */
  readonly defer: (run: () => void) => void;
}

export class LocalWal implements Wal {
  readonly #writer: WalWriter;
  readonly #listener: WalListener;
  readonly #defer: (run: () => void) => void;
  #isInFlight = false;
  #isDone = false;
  #failure: Error | undefined;
  #closing: Promise<void> | undefined;

  constructor(deps: LocalWalDependencies) {
    this.#writer = deps.writer;
    this.#listener = deps.listener;
    this.#defer = deps.defer;
  }

  submit(frame: ArrayBuffer): void {
    invariant(!this.#isInFlight, 'wal.one-frame-in-flight');
    invariant(!this.#isDone || this.#failure !== undefined, 'wal.open');
    this.#isInFlight = true;
    // The failure is recorded immediately, but the listener is notified asynchronously.
    if (this.#failure !== undefined) return;
    if (!this.#attempt(() => this.#writer.write(getFrameBody(frame)))) return;
    this.#defer(() => {
      if (this.#isDone || !this.#attempt(() => this.#writer.sync())) return;
      this.#isInFlight = false;
      this.#listener.synced(frame);
    });
  }

  trim(flushed: ReadonlyMap<ShardId, Index>): void {
    if (!this.#isDone) this.#attempt(() => void this.#writer.trim(flushed));
  }

  /** Performs the sync thread's idle work. The simulator calls it on its own clock. */
  tick(): void {
    if (this.#isDone || this.#isInFlight) return;
    this.#attempt(() => {
      this.#writer.preallocate(true);
      this.#writer.tick();
      if (this.#writer.checkSpace()) this.#listener.onSpaceChanged(this.#writer.isLow);
    });
  }

  close(): Promise<void> {
    invariant(!this.#isInFlight || this.#isDone, 'wal.closed-without-frame-in-flight');
    this.#closing ??= this.#close();
    return this.#closing;
  }

  #close(): Promise<void> {
    if (!this.#isDone) this.#attempt(() => this.#writer.close());
    this.#isDone = true;
    return this.#failure === undefined ? Promise.resolve() : Promise.reject(this.#failure);
  }

  #attempt(run: () => void): boolean {
    try {
      run();
      return true;
    } catch (thrown) {
      const error = thrown instanceof Error ? thrown : new Error(String(thrown));
      this.#isDone = true;
      this.#failure = error;
      this.#defer(() => this.#listener.failed(error));
      return false;
    }
  }
}
