import { useEffect } from 'react';

/** Keeps the screen on, because some phones cut the microphone or the network when it locks. */
export function useWakeLock(isActive: boolean): void {
  useEffect(() => {
    if (!isActive || !('wakeLock' in navigator)) return undefined;
    let lock: Promise<WakeLockSentinel | undefined> | undefined;
    const release = (): void => void lock?.then((held) => held?.release());
    const acquire = (): void => {
      release();
      // The browser denies the lock to a hidden page, and may deny it to save power.
      lock = navigator.wakeLock.request('screen').catch(() => undefined);
    };
    acquire();
    document.addEventListener('visibilitychange', acquire);
    return () => {
      document.removeEventListener('visibilitychange', acquire);
      release();
    };
  }, [isActive]);
}
