/** Detects a restore that would change the members or abandon a store, usually because the settings file was lost. */
import type { BackupSettings, RestoredMember } from '../backup-node.ts';
import type { Backup } from '../contract.ts';

type StorageSettings = Pick<BackupSettings, 'postgresUrl' | 'mediaDir' | 'mediaS3Url'>;

interface ShapeOptions {
  readonly config: StorageSettings & Pick<BackupSettings, 'clusterNodes'>;
  /** The newest backup, because the installation may have been migrated after the restore point. */
  readonly newest: Pick<Backup, 'stores' | 'origin' | 'storageSettings' | 'mediaBytes'>;
  /** The members at the restore point. Empty if the backup has no cluster map. */
  readonly before: readonly RestoredMember[];
  readonly after: readonly RestoredMember[];
}

const DATABASE = 'PARLEY_POSTGRES_URL';

/** Returns the names of the settings that place the database and the files outside the data directory. */
export function listStorageSettings(config: StorageSettings): readonly string[] {
  const names = config.postgresUrl.isEmpty() ? [] : [DATABASE];
  if (!config.mediaS3Url.isEmpty()) return [...names, 'PARLEY_MEDIA_S3_URL'];
  return config.mediaDir === '' ? names : [...names, 'PARLEY_MEDIA_DIR'];
}

/** Each change names the settings that prevent it. */
export function describeShapeChanges({ config, newest, before, after }: ShapeOptions): string[] {
  if (config.clusterNodes.length > 0) {
    const [from, to] = [formatIds(before), formatIds(after)];
    if (from === '' || from === to) return [];
    return [
      `The members change from nodes ${from} to nodes ${to}. To keep them, use --nodes ${formatAddresses(before)}`,
    ];
  }
  const changes: string[] = [];
  const wasCluster =
    newest.origin === undefined
      ? before.length > 1
      : newest.stores !== undefined || newest.origin === 'stoppedNode';
  if (wasCluster) {
    const brokers = formatAddresses(before.filter(({ role }) => role === 'broker'));
    changes.push(
      `The cluster becomes a standalone server. To keep the cluster, set PARLEY_NODE_ID and PARLEY_CLUSTER_NODES${brokers ? `=${brokers}` : '.'}`,
    );
  }
  // Version 0.4.0 did not record these settings, but a cluster cannot use embedded stores.
  const sharedFiles = newest.mediaBytes > 0 ? ['PARLEY_MEDIA_DIR or PARLEY_MEDIA_S3_URL'] : [];
  const used = newest.storageSettings ?? (wasCluster ? [DATABASE, ...sharedFiles] : []);
  const current = listStorageSettings(config);
  if (used.includes(DATABASE) && !current.includes(DATABASE))
    changes.push(
      `An embedded database replaces the external one, whose newer accounts and revocations are ignored. To keep it, set ${DATABASE}.`,
    );
  const files = used.find((name) => name !== DATABASE);
  if (files !== undefined && current.every((name) => name === DATABASE))
    changes.push(
      `The data directory replaces the external file store, whose files are ignored. To keep it, set ${files}.`,
    );
  return changes;
}

function formatIds(members: readonly RestoredMember[]): string {
  return members
    .map(({ id }) => id)
    .sort((a, b) => a - b)
    .join(', ');
}

function formatAddresses(members: readonly RestoredMember[]): string {
  return members.map(({ id, address }) => `${id}=${address}`).join();
}
