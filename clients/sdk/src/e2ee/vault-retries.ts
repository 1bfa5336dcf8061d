/** Error handling for vault writes, which can race with those of the account's other devices. */
import { getReason, isPermanentError, shouldRetryLater } from '../protocol/errors.ts';
import type { Bytes } from './suite.ts';
import type { Vault } from './vault.ts';

const TRIES_MAX = 5;

export async function retry<T>(action: () => Promise<T>): Promise<T> {
  for (let tries = 1; ; tries++) {
    try {
      return await action();
    } catch (error) {
      const mayPass = getReason(error) === 'VERSION_CONFLICT' || shouldRetryLater(getReason(error));
      if (!mayPass || tries === TRIES_MAX) throw error;
    }
  }
}

/**
 * Also retries if a response is lost. Otherwise the user would have to enter the code again, which is impossible
 * because a device stops displaying its code once it has been linked.
 */
export function replaceEntry(vault: Vault, name: string, sealed: Bytes | undefined): Promise<void> {
  return retry(async () => {
    const former = (await vault.read(name)).get(name);
    if (former !== undefined || sealed !== undefined)
      await vault.put(name, sealed, former?.version ?? 0);
  });
}

export function ignoreConflict(error: unknown): void {
  if (getReason(error) !== 'VERSION_CONFLICT') throw error;
}

/** A full vault must not keep a device from using its keys. */
export function ignorePermanent(error: unknown): undefined {
  if (!isPermanentError(error)) throw error;
}
