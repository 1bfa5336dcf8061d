/** Divides a cluster's backup among its nodes. */
import type { Plain } from '../../../../proto/codec.ts';
import type { BackupStatus } from '../../../../proto/gen/parley/admin/v1/backup_pb.ts';

/** The data that one node contributes. */
export interface Share {
  readonly node: number;
  readonly shards: readonly number[];
  /** Whether the node also stores the database and the uploaded files. */
  readonly hasAccounts: boolean;
}

export interface BackupPlan {
  /** The node that accesses the destination and writes the manifest. It always has a share, which may be empty. */
  readonly coordinator: number;
  readonly shardCount: number;
  readonly shares: readonly Share[];
}

export interface Candidate
  extends Pick<Plain<BackupStatus>, 'storedShards' | 'hasAccounts' | 'hasFiles'> {
  readonly node: number;
}

/**
 * Uses as few nodes as it can, starting with the coordinator. The same candidates give the same plan, which keeps
 * backups incremental. `missing` lists the shards that no candidate stores.
 */
export function planBackup(
  coordinator: number,
  shardCount: number,
  candidates: readonly Candidate[],
): BackupPlan & { readonly missing: readonly number[] } {
  const rank = ({ node }: Candidate): number => (node === coordinator ? 0 : node);
  const ranked = candidates.toSorted((a, b) => rank(a) - rank(b));
  const missing = new Set(Array.from({ length: shardCount }, (_, shard) => shard));
  const offer = ({ storedShards }: Candidate): number[] =>
    storedShards.filter((shard) => missing.has(shard));
  const findBest = (): Candidate | undefined =>
    ranked
      .filter((one) => offer(one).length > 0)
      .sort((a, b) => offer(b).length - offer(a).length)[0];
  const assigned = new Map<number, readonly number[]>([[coordinator, []]]);
  let next = ranked.find(({ node }) => node === coordinator) ?? findBest();
  for (; next !== undefined; next = findBest()) {
    assigned.set(next.node, offer(next));
    for (const shard of next.storedShards) missing.delete(shard);
  }
  const accounts = ranked.find((one) => one.hasFiles) ?? ranked.find((one) => one.hasAccounts);
  if (accounts !== undefined && !assigned.has(accounts.node)) assigned.set(accounts.node, []);
  const shares = [...assigned].map(([node, shards]) => ({
    node,
    shards,
    hasAccounts: node === accounts?.node,
  }));
  return { coordinator, shardCount, shares, missing: [...missing] };
}

export function formatShards(shards: readonly number[]): string {
  return `${shards.length === 1 ? 'shard' : 'shards'} ${shards.join(', ')}`;
}
