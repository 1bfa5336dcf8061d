/**
 * Cluster discovery for a node without data. The node copies the cluster identity from any other node that has one. If
 * all other nodes respond and none of them has an identity, the node with the lowest number bootstraps the cluster. A
 * node that restarts with an empty disk therefore cannot bootstrap a second cluster. If logs are stored on a log
 * engine, media storage also holds the identity.
 *
 * Two marker files in the data directory survive a crash: `founding` exists until the cluster first serves users, and
 * `joining` exists until this node's store knows that it must fetch its state from other nodes.
 */
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { FEATURE_LEVEL_MIN } from '../../broker/conversation/features.ts';
import { ParleyError } from '../../core/errors.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import { createExclusive } from '../../storage-engine/exclusive-file.ts';
import { CLUSTER_FILE, type Cluster } from '../../platform/data-directory/cluster.ts';
import type { Introduction } from '../links/node-links.ts';

export interface DiscoveryOptions {
  readonly dataDir: string;
  readonly node: number;
  /**
   * The nodes that store conversations. Nodes that are not in this list only query these nodes and never bootstrap a
   * cluster themselves.
   */
  readonly nodes: readonly number[];
  readonly fetchIntroduction: (node: number) => Promise<Introduction | undefined>;
  /** Reads the copy of the cluster file stored with the snapshots, if there is one. */
  readonly readStoredCopy?: () => Promise<string | undefined>;
  /** Rejects if this node must not bootstrap a cluster, although no node has one. */
  readonly assertMayBootstrap: () => Promise<void>;
  readonly isStopping: () => boolean;
  readonly log: Logger;
}

/** If this file is missing, the node number is 1. This is always the case for a single-node data directory. */
const NUMBER_FILE = 'node-number';
const RETRY_MS = 300;
const LOG_EVERY = 30;

/** Resolves once the cluster file exists or this node is allowed to create it. Rejects if the node is stopped first. */
export async function discoverCluster(options: DiscoveryOptions): Promise<void> {
  const { dataDir, node, nodes, fetchIntroduction, isStopping, log } = options;
  const others = nodes.filter((other) => other !== node);
  for (let round = 0; !existsSync(join(dataDir, CLUSTER_FILE)); round++) {
    if (isStopping())
      throw new ParleyError(
        'BACKEND_UNAVAILABLE',
        'the node was stopped before it found its cluster',
      );
    // Read the stored copy before querying the other nodes. If the copy exists, the node that wrote it will respond,
    // unless that node is gone.
    const [kept] = await Promise.allSettled([options.readStoredCopy?.()]);
    const answers = await Promise.all(others.map((other) => fetchIntroduction(other)));
    const members = answers.filter(
      (answer): answer is Introduction => (answer?.clusterFile ?? '') !== '',
    );
    // Prefer the latest epoch, because a node that was offline during a recovery still has the old identity. Within an
    // epoch, prefer the file from a node that has its upgrade on hold or runs the previous version, because all nodes
    // can read that file. Then prefer a file that spares this node the level barrier.
    const [known] = members.toSorted(
      (a, b) =>
        parseEpoch(b) - parseEpoch(a) ||
        parseLevel(a) - parseLevel(b) ||
        parseShardLevel(b) - parseShardLevel(a),
    );
    if (known !== undefined) {
      const isFounding =
        nodes.includes(node) && members.every((answer) => answer?.isFounding === true);
      // Write the marker first. Without it, a node that lost its disk would participate as if it still had all its
      // data.
      writeMarker(dataDir, isFounding ? 'founding' : 'joining');
      createExclusive(join(dataDir, CLUSTER_FILE), known.clusterFile);
      return;
    }
    if (kept.status === 'rejected') throw kept.reason;
    if (kept.value !== undefined) return joinCluster(dataDir, kept.value);
    const silent = others.filter((_, i) => answers[i] === undefined);
    if (silent.length === 0 && node === Math.min(...nodes)) {
      await options.assertMayBootstrap();
      writeMarker(dataDir, 'founding');
      return;
    }
    if (round % LOG_EVERY === 0)
      log.info('this new node is waiting for the others to form the cluster', {
        silent: silent.join(', '),
      });
    await sleep(RETRY_MS);
  }
}

/**
 * Rejects a bootstrapping node that disagrees with the founding node about whether to use a log engine. Otherwise, its
 * new shards would start with an election while the other nodes' shards start on the log engine, or vice versa, and
 * both sides would commit a first entry. This does not apply to nodes that join later, because they do not create any
 * shards.
 */
export function assertSameBootstrap(
  dataDir: string,
  { beginsOnEngine }: Pick<Cluster, 'beginsOnEngine'>,
  hasLogUrl: boolean,
): void {
  if (!hasMarker(dataDir, 'founding') || beginsOnEngine === hasLogUrl) return;
  throw new ParleyError(
    'BAD_FIELD',
    beginsOnEngine
      ? 'this new cluster was created with PARLEY_LOG_URL, which is not set on this node: set it to the same URL. To start over without a log engine, empty the data directories of all nodes and remove the snapshots folder from media storage'
      : 'this new cluster was created without PARLEY_LOG_URL, which is set on this node: start it without that setting. Once the cluster is running, use "parley log move" to move its logs to the engine',
  );
}

/** Joins a cluster that predates this data directory. */
export function joinCluster(dataDir: string, clusterFile: string): void {
  writeMarker(dataDir, 'joining');
  createExclusive(join(dataDir, CLUSTER_FILE), clusterFile);
}

/**
 * A node that does not store conversations rediscovers its cluster on every startup, because a recovery changes the
 * epoch. If the node is later configured to store conversations, the `joining` marker ensures that it fetches them from
 * the other nodes.
 */
export function clearClusterFile(dataDir: string): void {
  if (existsSync(join(dataDir, 'store-0')))
    throw new ParleyError(
      'BAD_FIELD',
      `${dataDir} contains conversations, but PARLEY_ROLES does not include broker: move it aside once the other nodes have all the data (parley node list), or revert PARLEY_ROLES`,
    );
  rmSync(join(dataDir, CLUSTER_FILE), { force: true });
}

/** Returns true if the other node belongs to the same cluster but has been through a recovery that this node missed. */
export function isLaterEpoch(other: Introduction, own: Introduction): boolean {
  return parseClusterId(other) === parseClusterId(own) && parseEpoch(other) > parseEpoch(own);
}

/** Groups the other nodes by cluster and returns the size of the largest group, not counting this node's own cluster. */
export function countLargestOtherCluster(
  others: readonly Introduction[],
  own: Introduction,
): number {
  const ids = others
    .map(parseClusterId)
    .filter((id) => id !== undefined && id !== parseClusterId(own));
  return Math.max(0, ...ids.map((id) => ids.filter((other) => other === id).length));
}

function parseClusterId({ clusterFile }: Introduction): string | undefined {
  return /"clusterId":"(\w+)"/.exec(clusterFile)?.[1];
}

function parseEpoch({ clusterFile }: Introduction): number {
  return Number(/"epoch":(\d+)/.exec(clusterFile)?.[1] ?? 0);
}

function parseLevel({ clusterFile }: Introduction): number {
  return Math.max(FEATURE_LEVEL_MIN, Number(/"level":(\d+)/.exec(clusterFile)?.[1] ?? 0));
}

function parseShardLevel({ clusterFile }: Introduction): number {
  return Number(/"shardLevel":(\d+)/.exec(clusterFile)?.[1] ?? 0);
}

/** Builds this node's response to a cluster discovery request. */
export function readIntroduction(dataDir: string): Introduction {
  const file = join(dataDir, CLUSTER_FILE);
  return {
    clusterFile: existsSync(file) ? readFileSync(file, 'utf8') : '',
    isFounding: hasMarker(dataDir, 'founding'),
  };
}

/**
 * A data directory is permanently tied to one node number, because its votes were cast under that number. Throws if the
 * configuration specifies a different number.
 */
export function pinNodeNumber(dataDir: string, node: number): void {
  const file = join(dataDir, NUMBER_FILE);
  const known = existsSync(file) ? Number(readFileSync(file, 'utf8')) : undefined;
  const isOld = existsSync(join(dataDir, CLUSTER_FILE));
  const own = known ?? (isOld ? 1 : node);
  if (own !== node)
    throw new ParleyError(
      'BAD_FIELD',
      `${dataDir} contains the data of node ${own}, but PARLEY_NODE_ID is ${node}`,
    );
  if (known === undefined && node !== 1) createExclusive(file, `${node}\n`);
}

/** Returns the ID of the node that uses this data directory. */
export function readNodeNumber(dataDir: string): number {
  const file = join(dataDir, NUMBER_FILE);
  return existsSync(file) ? Number(readFileSync(file, 'utf8')) : 1;
}

/** Only for restored data that is about to start a new epoch, in which the old votes do not count. */
export function replaceNodeNumber(dataDir: string, node: number): void {
  rmSync(join(dataDir, NUMBER_FILE), { force: true });
  createExclusive(join(dataDir, NUMBER_FILE), `${node}\n`);
}

type MarkerFile = 'founding' | 'joining';

function writeMarker(dataDir: string, name: MarkerFile): void {
  writeFileSync(join(dataDir, name), '');
}

export function hasMarker(dataDir: string, name: MarkerFile): boolean {
  return existsSync(join(dataDir, name));
}

export function removeMarker(dataDir: string, name: MarkerFile): void {
  rmSync(join(dataDir, name), { force: true });
}
