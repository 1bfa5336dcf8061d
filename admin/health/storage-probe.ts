/** Reports the disks and storage totals that reject uploads, or soon will. */
import type { Application } from '../../services/accounts/applications/contract.ts';
import type { Database } from '../../platform/database/database.ts';
import { getReservedBytes } from '../../services/media/storage-limits.ts';
import { sumFileBytes } from '../../services/media/storage-usage.ts';
import type { Config } from '../../platform/config/config-table.ts';
import { acceptsUploads } from '../../platform/config/media-settings.ts';
import type { Finding } from './contract.ts';
import { openFileDisk } from '../../services/media/file-disk.ts';

/** Each application needs a query. */
const APPLICATIONS_MAX = 1000;

/** A full application is only a note, because the server works as configured for everyone else. */
export async function probeStorage(
  config: Config,
  database: Pick<Database, 'query'>,
  applications: readonly Application[],
): Promise<{ readonly troubles: Finding[]; readonly notes: string[] }> {
  const troubles: Finding[] = [];
  const notes: string[] = [];
  if (!acceptsUploads(config)) return { troubles, notes };
  const check = (
    name: string,
    space: { readonly leftBytes: number; readonly bytesMax: number; readonly isNote?: boolean },
    advice: string,
  ): void => {
    const reservedBytes = getReservedBytes(space.bytesMax);
    if (space.leftBytes >= 2 * reservedBytes) return;
    const isRejecting = space.leftBytes < reservedBytes;
    const effect = isRejecting
      ? `are rejected${space.leftBytes > 0 ? ' for the accounts that store the most' : ''}`
      : 'are close to their limit';
    const what = `${effect}: ${name} has ${Math.max(0, Math.floor(space.leftBytes / 1e6))} MB left for files`;
    if (isRejecting && space.isNote !== true)
      troubles.push({ node: 0, what: `uploads ${what}`, advice });
    else notes.push(`Uploads ${what}; ${advice}.`);
  };
  const disk = await openFileDisk(config)?.measure();
  if (disk !== undefined) {
    const space = { leftBytes: disk.uploadBytes, bytesMax: disk.totalBytes };
    check('the disk', space, 'free up disk space, or move the files with "parley migrate"');
  }
  const total = config.mediaTotalBytesMax;
  if (total > 0) {
    const space = { leftBytes: total - (await sumFileBytes(database, 'server')), bytesMax: total };
    check('the server’s storage total', space, 'raise PARLEY_MEDIA_TOTAL_BYTES_MAX');
  }
  const limited = applications.filter(({ storageBytesMax = 0 }) => storageBytesMax > 0);
  for (const { id, name, storageBytesMax: bytesMax = 0 } of limited.slice(0, APPLICATIONS_MAX)) {
    const leftBytes = bytesMax - (await sumFileBytes(database, id));
    const advice = `raise its total with "parley app update ${name} --storage"`;
    check(`application ${name}`, { leftBytes, bytesMax, isNote: true }, advice);
  }
  if (limited.length > APPLICATIONS_MAX)
    notes.push(`The storage of only ${APPLICATIONS_MAX} applications was checked.`);
  return { troubles, notes };
}
