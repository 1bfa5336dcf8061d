/** What the nodes' answers come to. All pages judge by this, so that none contradicts another. */
import type { Cluster, ClusterNode } from './contract.ts';

export type Standing = 'serves' | 'away' | 'drained' | 'notReady';

export function standingOf({ state }: ClusterNode): Standing {
  if (state === undefined) return 'away';
  if (state.drained === true) return 'drained';
  return (state.notReady ?? []).length === 0 ? 'serves' : 'notReady';
}

/** Whose chats stand still: a shard that nobody leads takes no message. */
export function standstillOf({ nodes = [], shards = [] }: Cluster): 'none' | 'some' | 'all' {
  // Only nodes that answer tell of their shards.
  if (shards.length === 0) return nodes.some(({ state }) => state === undefined) ? 'all' : 'none';
  const unled = shards.filter(({ leader = 0 }) => leader === 0).length;
  if (unled === 0) return 'none';
  return unled === shards.length ? 'all' : 'some';
}

/** Its people and shards need somewhere to go. */
export function canDrain(node: ClusterNode, cluster: Cluster): boolean {
  const serving = (cluster.nodes ?? []).filter((each) => standingOf(each) === 'serves');
  return serving.includes(node) && serving.length > 1 && standstillOf(cluster) === 'none';
}

/** As `parley doctor`: at twice the share below which messages are refused. */
export function isNearlyFull({ state = {} }: ClusterNode): boolean {
  const { diskFreeBytes = 0, diskTotalBytes = 0, diskFreePercentMin = 0 } = state;
  return 100 * diskFreeBytes < 2 * diskFreePercentMin * diskTotalBytes;
}
