/** Turns the options of `parley migrate` into the settings that the node needs afterwards. */
import { resolve } from 'node:path';
import { ParleyError } from '../../../core/errors.ts';
import {
  applyConfigChanges,
  formatValue,
  parseNodeAddresses,
  toEnvName,
  type Config,
  type ConfigOrigins,
} from '../../../platform/config/config.ts';
import { CLUSTER_NODE } from '../../../platform/config/config-table.ts';
import { getFileLocation, LOCAL_FILES } from '../../../platform/config/media-settings.ts';
import { getSettingsPath } from '../../../platform/config/settings-file.ts';

/** An omitted destination defaults to the node's settings. */
export interface Destination {
  readonly toPostgres?: string | undefined;
  readonly toMediaDir?: string | undefined;
  readonly toMediaS3?: string | undefined;
  readonly address?: string | undefined;
}

interface NewSettings {
  readonly next: Config;
  /** Keyed by environment variable name. An empty value removes the setting. */
  readonly saved: Readonly<Record<string, string>>;
  readonly warnings: readonly string[];
}

export function planSettings(config: Config, origins: ConfigOrigins, to: Destination): NewSettings {
  if (config.clusterNodes.length > 0 && config.postgresUrl.isEmpty())
    throw badOption('this broker has no accounts database: run the command on a gateway node');
  const changes = listChanges(config, to);
  const { config: next, problems } = applyConfigChanges(config, changes);
  if (problems.length > 0)
    throw badOption(
      problems
        .join('; ')
        .replaceAll('PARLEY_POSTGRES_URL', '--to-postgres')
        .replaceAll('PARLEY_MEDIA_S3_URL', '--to-media-s3'),
    );
  const isShared = !['', LOCAL_FILES].includes(getFileLocation(next));
  const needsFiles = next.mediaTypes.length > 0 || !next.logUrl.isEmpty();
  if (to.address !== undefined && needsFiles && !isShared)
    throw badOption('cluster nodes need a shared file store: add --to-media-dir or --to-media-s3');
  if (next.postgresUrl.isEmpty() && !isShared)
    throw badOption('name a destination with --to-postgres, --to-media-dir or --to-media-s3');
  const overridden = [...changes.keys()].filter(
    (name) =>
      origins[name] === 'environment' && formatValue(config[name]) !== formatValue(next[name]),
  );
  return {
    next,
    saved: Object.fromEntries([...changes].map(([name, text]) => [toEnvName(name), text])),
    warnings: overridden.map(
      (name) =>
        `${toEnvName(name)} is set in the environment, which overrides ${getSettingsPath(config.dataDir)}. Remove it from your shell, /etc/parley/parley.env or container settings before you start the server.`,
    ),
  };
}

function listChanges(
  config: Config,
  { toPostgres, toMediaDir, toMediaS3, address }: Destination,
): Map<keyof Config, string> {
  if ([toPostgres, toMediaDir, toMediaS3].some((text) => text?.trim() === ''))
    throw badOption('a destination is empty: check the variables in your command');
  if (toMediaDir && toMediaS3) throw badOption('use --to-media-dir or --to-media-s3, not both');
  const changes = new Map<keyof Config, string>();
  if (toPostgres) changes.set('postgresUrl', toPostgres.trim());
  if (toMediaS3) changes.set('mediaS3Url', toMediaS3.trim());
  if (toMediaDir) {
    if (/^\w+:\/\/|^~/.test(toMediaDir))
      throw badOption(
        '--to-media-dir must be a path such as /mnt/parley-files: for a bucket, use --to-media-s3',
      );
    if (`${resolve(toMediaDir)}/`.startsWith(`${config.dataDir}/`))
      throw badOption(
        '--to-media-dir is inside the data directory: choose a directory that every node can mount',
      );
    changes.set('mediaDir', resolve(toMediaDir)).set('mediaS3Url', '');
  }
  if (address === undefined) return changes;
  if (config.clusterNodes.length === 0)
    return changes.set('clusterNodes', formatMember(config, address));
  if (
    address !== (config.nodeAddress || parseNodeAddresses(config.clusterNodes).get(config.nodeId))
  )
    throw badOption(
      'this node already has another address in PARLEY_CLUSTER_NODES: omit --address',
    );
  return changes;
}

function formatMember(config: Config, address: string): string {
  const member = `${config.nodeId}=${address}`;
  const port = Number(address.split(':').at(-1));
  if (
    !CLUSTER_NODE.test(member) ||
    port < 1 ||
    port > 65_535 ||
    /^(0\.0\.0\.0|::):\d+$/.test(address)
  )
    throw badOption(
      '--address must be the host and port at which other nodes reach this one, such as 10.0.0.1:8082',
    );
  const taken = (['httpPort', 'wsPort', 'grpcPort'] as const).find((name) => config[name] === port);
  if (taken)
    throw badOption(
      `${toEnvName(taken)} already uses port ${port}: choose another port for --address`,
    );
  return member;
}

function badOption(message: string): ParleyError {
  return new ParleyError('BAD_FIELD', message);
}
