/**
 * How a node without data finds its cluster. It takes the identity from another node that has one. Where
 * nobody has, and all others answer, the one with the lowest number founds the cluster: a node that came
 * back with an empty disk can therefore not found a second one. With logs on an engine, media storage has the
 * identity too.
 *
 * Two marks in the data directory outlive a crash: `founding` until the cluster has served people for the first
 * time, `joining` until this node's store knows that it has to get its state from others.
 */
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ParleyError } from '../core/errors.ts';
import type { Logger } from '../core/observe.ts';
import { createFirst } from '../storage-engine/first-file.ts';
import { CLUSTER_FILE, type Cluster } from './cluster.ts';
import type { Introduction } from './links/node-links.ts';

export interface JoiningParts {
  readonly dataDir: string;
  readonly node: number;
  /** The nodes that hold conversations. Another one only asks them, and founds nothing. */
  readonly nodes: readonly number[];
  readonly introductionOf: (node: number) => Promise<Introduction | undefined>;
  /** The cluster's file as it lies beside the snapshots, if it does. */
  readonly kept?: () => Promise<string | undefined>;
  readonly isStopping: () => boolean;
  readonly log: Logger;
}

/** Absent = node 1, as in every data directory of a node that is alone. */
const NUMBER_FILE = 'node-number';
const ASK_AGAIN_MS = 300;
const TOLD_EVERY = 30;

/** Resolves when the cluster file is there, or this node may make it. Rejects when it is to stop before. */
export async function findCluster(parts: JoiningParts): Promise<void> {
  const { dataDir, node, nodes, introductionOf, isStopping, log } = parts;
  const others = nodes.filter((other) => other !== node);
  for (let round = 0; !existsSync(join(dataDir, CLUSTER_FILE)); round++) {
    if (isStopping())
      throw new ParleyError(
        'BACKEND_UNAVAILABLE',
        'the node was stopped before it found its cluster',
      );
    // Read first: whoever has put it there answers from then on, unless it is gone.
    const [kept] = await Promise.allSettled([parts.kept?.()]);
    const answers = await Promise.all(others.map((other) => introductionOf(other)));
    const members = answers.filter(
      (answer): answer is Introduction => (answer?.clusterFile ?? '') !== '',
    );
    // A node that was away while the others were recovered still has the identity of before.
    // While any node holds an upgrade, or is of the version before, its file is the one that all can read.
    const [known] = members.toSorted((a, b) => epochIn(b) - epochIn(a) || levelIn(a) - levelIn(b));
    if (known !== undefined) {
      const isFounding =
        nodes.includes(node) && members.every((answer) => answer?.isFounding === true);
      // The mark first: without it a node that lost its disk would take part as if it had lost nothing.
      mark(dataDir, isFounding ? 'founding' : 'joining');
      createFirst(join(dataDir, CLUSTER_FILE), known.clusterFile);
      return;
    }
    if (kept.status === 'rejected') throw kept.reason;
    if (kept.value !== undefined) return joinCluster(dataDir, kept.value);
    const silent = others.filter((_, i) => answers[i] === undefined);
    if (silent.length === 0 && node === Math.min(...nodes)) {
      mark(dataDir, 'founding');
      return;
    }
    if (round % TOLD_EVERY === 0)
      log.info('a new node waits for the others to found the cluster', {
        silent: silent.join(', '),
      });
    await sleep(ASK_AGAIN_MS);
  }
}

/**
 * Refuses a founding node whose setting is not as the founder's. Its new shards would begin by votes and the others' on
 * the engine, or the reverse, and both would commit a first entry. A node that joins later begins no shard.
 */
export function mustFoundAlike(
  dataDir: string,
  { beginsOnEngine }: Pick<Cluster, 'beginsOnEngine'>,
  hasLogUrl: boolean,
): void {
  if (!isMarked(dataDir, 'founding') || beginsOnEngine === hasLogUrl) return;
  throw new ParleyError(
    'BAD_FIELD',
    beginsOnEngine
      ? 'this new cluster was founded with PARLEY_LOG_URL, which this node lacks: give it the same address. To begin without an engine, empty the data directories of all nodes and remove the folder snapshots of media storage'
      : 'this new cluster was founded without PARLEY_LOG_URL, which this node has: start it without that setting. Once the cluster runs, "parley log move" takes its logs to the engine',
  );
}

/** The cluster is older than this data directory. */
export function joinCluster(dataDir: string, clusterFile: string): void {
  mark(dataDir, 'joining');
  createFirst(join(dataDir, CLUSTER_FILE), clusterFile);
}

/**
 * A node that holds no conversations learns at each start what its cluster is: after a recovery this is another
 * epoch. Should it hold some later, the mark `joining` is there, so that they come from the others.
 */
export function forgetCluster(dataDir: string): void {
  if (existsSync(join(dataDir, 'store-0')))
    throw new ParleyError(
      'BAD_FIELD',
      `${dataDir} holds conversations, but PARLEY_ROLES says that this node has none: move it away once the other nodes hold everything (parley node list), or set PARLEY_ROLES back`,
    );
  rmSync(join(dataDir, CLUSTER_FILE), { force: true });
}

/** The other node is of the same cluster, and of a recovery that this one has had no part in. */
export function isLaterEpoch(other: Introduction, own: Introduction): boolean {
  return idIn(other) === idIn(own) && epochIn(other) > epochIn(own);
}

/** How many of the others are of one cluster that is not this node's. */
export function mostOfAnother(others: readonly Introduction[], own: Introduction): number {
  const ids = others.map(idIn).filter((id) => id !== undefined && id !== idIn(own));
  return Math.max(0, ...ids.map((id) => ids.filter((other) => other === id).length));
}

function idIn({ clusterFile }: Introduction): string | undefined {
  return /"clusterId":"(\w+)"/.exec(clusterFile)?.[1];
}

function epochIn({ clusterFile }: Introduction): number {
  return Number(/"epoch":(\d+)/.exec(clusterFile)?.[1] ?? 0);
}

function levelIn({ clusterFile }: Introduction): number {
  return Number(/"level":(\d+)/.exec(clusterFile)?.[1] ?? 0);
}

/** What this node tells one that looks for its cluster. */
export function introductionFrom(dataDir: string): Introduction {
  const file = join(dataDir, CLUSTER_FILE);
  return {
    clusterFile: existsSync(file) ? readFileSync(file, 'utf8') : '',
    isFounding: isMarked(dataDir, 'founding'),
  };
}

/**
 * A data directory belongs to one node for good: its votes were given under that number. Throws when the
 * configuration says another one.
 */
export function keepNodeNumber(dataDir: string, node: number): void {
  const file = join(dataDir, NUMBER_FILE);
  const known = existsSync(file) ? Number(readFileSync(file, 'utf8')) : undefined;
  const isOld = existsSync(join(dataDir, CLUSTER_FILE));
  const own = known ?? (isOld ? 1 : node);
  if (own !== node)
    throw new ParleyError(
      'BAD_FIELD',
      `${dataDir} is the data of node ${own}, but PARLEY_NODE_ID says that this is node ${node}`,
    );
  if (known === undefined && node !== 1) createFirst(file, `${node}\n`);
}

type Mark = 'founding' | 'joining';

function mark(dataDir: string, name: Mark): void {
  writeFileSync(join(dataDir, name), '');
}

export function isMarked(dataDir: string, name: Mark): boolean {
  return existsSync(join(dataDir, name));
}

export function unmark(dataDir: string, name: Mark): void {
  rmSync(join(dataDir, name), { force: true });
}
