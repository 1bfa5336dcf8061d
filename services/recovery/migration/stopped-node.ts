/** Gives a command exclusive use of a stopped node's data directory and stores. */
import { existsSync, statSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { hex } from '../../../core/bytes.ts';
import { ParleyError } from '../../../core/errors.ts';
import type { Database } from '../../../platform/database/database.ts';
import { REAL_RANDOM } from '../../../platform/system/real-time.ts';
import { openKeyFile } from '../../../storage-engine/key-file.ts';
import { withDatabase, withEmbeddedDatabase } from '../ownership/database-guard.ts';
import { readCachedMap } from '../../../platform/data-directory/map-cache.ts';
import { parseNodeAddresses, type Config } from '../../../platform/config/config.ts';
import { parseHost, parsePort } from '../../../platform/config/node-address.ts';
import { getConfiguredList } from '../../../platform/config/node-lists.ts';
import { CLUSTER_FILE, readCluster } from '../../../platform/data-directory/cluster.ts';
import { lockDataDirectory } from '../../../platform/data-directory/data-directory.ts';
import { createSecretWrap, type SecretWrap } from '../../../platform/data-directory/key-wrap.ts';

export interface StoppedNode {
  readonly config: Config;
  readonly clusterId: string;
  readonly secret: Uint8Array;
  readonly wrap: SecretWrap;
}

const CONNECT_MS = 3000;

export async function withStoppedNode<T>(
  config: Config,
  work: (node: StoppedNode) => Promise<T>,
): Promise<T> {
  const { dataDir, keyFile } = config;
  if (!existsSync(join(dataDir, CLUSTER_FILE)))
    throw new ParleyError(
      'BAD_FIELD',
      `${dataDir} is not the data directory of a node: specify it with --data-dir`,
    );
  const { uid } = statSync(join(dataDir, CLUSTER_FILE));
  if (process.getuid?.() === 0 && uid !== 0)
    throw new ParleyError(
      'BAD_FIELD',
      `the server could not read files that root creates: run this command as the owner of ${dataDir}, with sudo -u '#${uid}'`,
    );
  const data = lockDataDirectory(dataDir);
  try {
    const { secret } = openKeyFile(keyFile, { isDataDirectoryNew: false, random: REAL_RANDOM });
    const wrap = createSecretWrap(secret);
    return await work({
      config,
      secret,
      wrap,
      clusterId: hex(readCluster(dataDir, wrap).clusterId),
    });
  } finally {
    data.release();
  }
}

export function withConfiguredDatabase<T>(
  config: Config,
  work: (database: Database) => Promise<T>,
): Promise<T> {
  const url = config.postgresUrl.reveal();
  return url === '' ? withEmbeddedDatabase(config, work) : withDatabase({ url }, work);
}

/** Rejects if another member of the cluster accepts connections, because it would keep writing to the old stores. */
export async function assertOthersStopped(config: Config): Promise<void> {
  if (config.clusterNodes.length === 0) return;
  const members = readCachedMap(config.dataDir)?.members ?? getConfiguredList(config).nodes;
  const dialed = parseNodeAddresses(config.nodeDialAddresses);
  await Promise.all(
    members.map(async ({ id, address }) => {
      if (id !== config.nodeId && (await isListening(dialed.get(id) ?? address)))
        throw new ParleyError(
          'BAD_FIELD',
          `node ${id} is running at ${address}: stop every node, and repeat the command`,
        );
    }),
  );
}

function isListening(address: string): Promise<boolean> {
  const socket = connect({
    host: parseHost(address),
    port: parsePort(address),
    timeout: CONNECT_MS,
  });
  return new Promise<boolean>((resolve) => {
    socket.once('connect', () => resolve(true));
    for (const event of ['error', 'timeout']) socket.once(event, () => resolve(false));
  }).finally(() => socket.destroy());
}
