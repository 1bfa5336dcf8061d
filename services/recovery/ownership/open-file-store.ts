/** Opens the configured file store. No server needs to be running. */
import { openDirectoryStore } from '../../media/file-directory.ts';
import type { ProbedStore } from '../../media/ports.ts';
import { REAL_CLOCK } from '../../../platform/system/real-time.ts';
import type { Config } from '../../../platform/config/config-table.ts';
import { buildDirectorySlice, hasFileStore } from '../../../platform/config/media-settings.ts';

/** Returns undefined on a cluster node without shared storage. `secret` is the key file's secret. Writes nothing. */
export async function openFileStore(
  config: Config,
  secret: Uint8Array,
  freePercentMin?: number,
): Promise<ProbedStore | undefined> {
  if (!hasFileStore(config)) return undefined;
  if (config.mediaS3Url.isEmpty())
    return openDirectoryStore({ ...buildDirectorySlice(config, secret), freePercentMin }).files;
  // Load the S3 client lazily, because it is large and few servers need it.
  const { S3Store } = await import('../../media/adapters/s3-store.ts');
  return new S3Store(config.mediaS3Url.reveal(), () => REAL_CLOCK.nowMs());
}
