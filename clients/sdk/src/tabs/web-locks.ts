/** Wraps the Web Locks API, with a fallback for browsers that do not support it. */
import { type ChannelConstructor, createChannelLocks } from './channel-locks.ts';
import { platformHost } from '../host.ts';
import type { Lease, LockPort } from './locks.ts';

interface LockOptions {
  readonly steal?: boolean;
  readonly ifAvailable?: boolean;
  readonly signal?: AbortSignal;
}

interface LockManagerLike {
  request(name: string, options: LockOptions, fn: (lock: unknown) => unknown): Promise<void>;
}

/**
 * Uses Web Locks if available. Pages served over plain HTTP do not have access to them and use a BroadcastChannel
 * instead. If that is not available either, we rely on the server notifying the older connection that it was REPLACED.
 */
export function webLocks(): LockPort | undefined {
  const platform = globalThis as {
    readonly navigator?: { readonly locks?: LockManagerLike };
    readonly BroadcastChannel?: ChannelConstructor;
  };
  const manager = platform.navigator?.locks;
  if (manager !== undefined)
    return {
      take: (name) => requestLock(manager, name, { steal: true }),
      tryTake: (name) => requestLock(manager, name, { ifAvailable: true }).catch(() => undefined),
      wait: (name, signal) => requestLock(manager, name, { signal }),
    };
  const channel = platform.BroadcastChannel;
  return channel === undefined ? undefined : createChannelLocks(channel, platformHost());
}

function requestLock(manager: LockManagerLike, name: string, options: LockOptions): Promise<Lease> {
  return new Promise((resolve, reject) => {
    let release = (): void => undefined;
    let isReleased = false;
    let wasGranted = false;
    let notifyLost = (): void => undefined;
    const lost = new Promise<void>((done) => {
      notifyLost = done;
    });
    const held = new Promise<void>((done) => {
      release = () => {
        isReleased = true;
        done();
      };
    });
    manager
      .request(name, options, (lock) => {
        if (lock === null) throw new Error('the lock is held');
        wasGranted = true;
        resolve({ lost, release });
        return held;
      })
      // When a lock is stolen, the request that held it is rejected.
      .catch((error: unknown) => {
        if (!wasGranted) reject(error as Error);
        else if (!isReleased) notifyLost();
      });
  });
}
