/**
 * Cross-tab locks over a BroadcastChannel, for browsers without Web Locks. The holder responds to queries and announces
 * when it releases the lock. Waiting tabs poll, because a crashed page cannot announce anything. If two tabs acquire
 * the lock at the same time, both give it up and retry after different delays.
 */
import type { HostPort } from '../host.ts';
import type { Lease, LockPort } from './locks.ts';

export interface ChannelLike {
  onmessage: ((event: never) => void) | null;
  postMessage(word: unknown): void;
  close(): void;
}

export type ChannelConstructor = new (name: string) => ChannelLike;

type LockMessage = 'taken' | 'held' | 'free' | 'who';

export const REPLY_TIMEOUT_MS = 1_000;
export const POLL_INTERVAL_MS = 10_000;
const SPREAD_MS = 300;

interface PageEvents {
  addEventListener?(type: 'pagehide', fn: () => void): void;
  removeEventListener?(type: 'pagehide', fn: () => void): void;
}

export function createChannelLocks(
  Channel: ChannelConstructor,
  host: Pick<HostPort, 'after' | 'random'>,
): LockPort {
  return {
    take: async (name) => new ChannelLease(new Channel(name)),
    wait: async (name, signal) => {
      const line = new LockWaiter(new Channel(name), host, signal);
      await line.isFree();
      return new ChannelLease(new Channel(name));
    },
  };
}

class ChannelLease implements Lease {
  readonly lost: Promise<void>;
  readonly #channel: ChannelLike;
  #isClosed = false;
  #notifyLost = (): void => undefined;
  readonly #onPageHide = (): void => {
    // The page is being closed or suspended and can no longer respond. If it is restored, it can queue for the lock
    // again.
    this.release();
    this.#notifyLost();
  };

  constructor(channel: ChannelLike) {
    this.#channel = channel;
    this.lost = new Promise((done) => {
      this.#notifyLost = done;
    });
    channel.onmessage = ({ data }: { readonly data: LockMessage }) => {
      if (data === 'who') channel.postMessage('held');
      else if (data === 'taken') {
        this.#close();
        this.#notifyLost();
      }
    };
    (globalThis as PageEvents).addEventListener?.('pagehide', this.#onPageHide);
    channel.postMessage('taken');
  }

  release(): void {
    if (this.#isClosed) return;
    this.#channel.postMessage('free');
    this.#close();
  }

  #close(): void {
    this.#isClosed = true;
    (globalThis as PageEvents).removeEventListener?.('pagehide', this.#onPageHide);
    this.#channel.close();
  }
}

/** Waits until the lock holder stops responding. */
class LockWaiter {
  readonly #channel: ChannelLike;
  readonly #host: Pick<HostPort, 'after' | 'random'>;
  readonly #signal: AbortSignal;
  #cancel = (): void => undefined;

  constructor(channel: ChannelLike, host: Pick<HostPort, 'after' | 'random'>, signal: AbortSignal) {
    this.#channel = channel;
    this.#host = host;
    this.#signal = signal;
  }

  async isFree(): Promise<void> {
    this.#signal.throwIfAborted();
    return new Promise((resolve, reject) => {
      const end = (): void => {
        this.#cancel();
        this.#channel.close();
      };
      this.#signal.addEventListener('abort', () => {
        end();
        reject(this.#signal.reason as Error);
      });
      const poll = (): void => {
        this.#channel.postMessage('who');
        this.#schedule(REPLY_TIMEOUT_MS, () => {
          end();
          resolve();
        });
      };
      this.#channel.onmessage = ({ data }: { readonly data: LockMessage }) => {
        if (data === 'taken' || data === 'held') this.#schedule(POLL_INTERVAL_MS, poll);
        else if (data === 'free') this.#schedule(this.#host.random() * SPREAD_MS, poll);
      };
      this.#schedule(this.#host.random() * SPREAD_MS, poll);
    });
  }

  #schedule(ms: number, fn: () => void): void {
    this.#cancel();
    this.#cancel = this.#host.after(ms, fn);
  }
}
