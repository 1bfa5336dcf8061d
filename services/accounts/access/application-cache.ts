/** Keeps an encrypted copy of the applications on disk, so that their users can chat on a node that starts in a database outage. */
import { toErrorMessage } from '../../../core/errors.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import type { Application } from '../applications/contract.ts';
import type { NodeDirectory } from '../applications/node-directory.ts';
import { readCacheFile, writeCacheFile, type KeyCacheOptions } from './key-cache.ts';

const FILE = 'known-applications.json';
/** Changes within this period share one write. */
const DELAY_MS = 1_000;

/** Loads the copy into the directory and follows its changes. Returns a function that saves the last changes and stops. */
export function cacheApplications(
  directory: NodeDirectory,
  options: KeyCacheOptions,
  log: Logger,
): () => void {
  const cached = readCacheFile(FILE, options)?.['applications'] ?? [];
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- only `save` encrypts this value
  directory.restore(cached as readonly Application[]);
  let timer: NodeJS.Timeout | undefined;
  const save = (): void => {
    clearTimeout(timer);
    timer = undefined;
    try {
      writeCacheFile(FILE, options, { applications: directory.list() });
    } catch (thrown) {
      log.warn(`cannot update ${FILE}: check the data directory's disk`, {
        cause: toErrorMessage(thrown),
      });
    }
  };
  const unsubscribe = directory.subscribe(() => (timer ??= setTimeout(save, DELAY_MS).unref()));
  return () => {
    unsubscribe();
    if (timer !== undefined) save();
  };
}
