/** The backup settings, which are part of the main settings table (config-table.ts). */
import { integer, type EntryOf } from './config-entry.ts';
import type { Secret } from '../../services/system/secret.ts';
import { DAY, MINUTE } from '../../core/units.ts';

export interface BackupConfig {
  readonly backupTo: Secret;
  readonly backupMs: number;
}

export const BACKUP_SETTINGS: { readonly [N in keyof BackupConfig]: EntryOf<BackupConfig[N]> } = {
  backupTo: {
    type: 'secret',
    default: '',
    unit: 'absolute path or URL',
    pattern: /^$|^\/|^(s3|https?):\/\/\S+$/,
    reloadable: false,
    doc: 'Destination for scheduled backups ([Backup and restore](../operate/backup-and-restore.md)): a directory on another disk, or a bucket such as `https://KEY:SECRET@s3.example.org/bucket/folder?region=eu-central-1`. Each server needs its own folder; cluster nodes each create one. If empty, scheduled backups are disabled.',
  },
  backupMs: integer(
    60 * MINUTE,
    'ms',
    { min: 1_000, max: 30 * DAY },
    'Interval between scheduled backups. Backups are incremental.',
  ),
};
