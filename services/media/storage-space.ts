/** Measures the space that is left for files, for `doctor` and for notices to admins. */
import type { ApplicationId } from '../../core/rules/application.ts';
import type { Config } from '../../platform/config/config-table.ts';
import { acceptsUploads } from '../../platform/config/media-settings.ts';
import type { Database } from '../../platform/database/database.ts';
import { openFileDisk } from './file-disk.ts';
import { sumFileBytes } from './storage-usage.ts';

export interface StorageSpace {
  readonly limit: 'disk' | 'server' | 'application';
  /** The application's name, or ''. */
  readonly name: string;
  readonly leftBytes: number;
  readonly bytesMax: number;
}

/** Each application needs a query. */
export const APPLICATIONS_MAX = 1000;

export async function measureStorage(
  config: Config,
  database: Pick<Database, 'query'>,
  applications: readonly {
    id: ApplicationId;
    name: string;
    storageBytesMax?: number | undefined;
  }[],
): Promise<readonly StorageSpace[]> {
  if (!acceptsUploads(config)) return [];
  const spaces: StorageSpace[] = [];
  const disk = await openFileDisk(config)?.measure();
  if (disk !== undefined)
    spaces.push({
      limit: 'disk',
      name: '',
      leftBytes: disk.uploadBytes,
      bytesMax: disk.totalBytes,
    });
  const total = config.mediaTotalBytesMax;
  if (total > 0) {
    const leftBytes = total - (await sumFileBytes(database, 'server'));
    spaces.push({ limit: 'server', name: '', leftBytes, bytesMax: total });
  }
  const limited = applications.filter(({ storageBytesMax = 0 }) => storageBytesMax > 0);
  for (const { id, name, storageBytesMax: bytesMax = 0 } of limited.slice(0, APPLICATIONS_MAX)) {
    const leftBytes = bytesMax - (await sumFileBytes(database, id));
    spaces.push({ limit: 'application', name, leftBytes, bytesMax });
  }
  return spaces;
}
