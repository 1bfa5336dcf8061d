/** Decides whether a write that Cassandra acknowledges at QUORUM is durable enough for brokers to delete their copies. */
import type { Diagnosis } from '../../core/monitoring/diagnosis.ts';
import type { CassandraTarget } from './cassandra-url.ts';

export interface KeyspaceSettings {
  readonly hasDurableWrites: boolean;
  /** The strategy's class, and either `replication_factor` or a factor for each data center. */
  readonly replication: Readonly<Record<string, string>>;
}

export interface NodeSettings {
  /** The address and data center. */
  readonly name: string;
  readonly isResponding: boolean;
  /** The node's `commitlog_sync`. For a silent node, this is the last value that any broker has read. */
  readonly sync: string | undefined;
}

interface DurabilityFacts {
  readonly target: Pick<CassandraTarget, 'allowsUnsynced' | 'allowsUnreplicated'>;
  /** Whether the brokers keep several copies of each message. */
  readonly isReplicated: boolean;
  readonly keyspace: KeyspaceSettings;
  /** The nodes of every data center that has replicas. */
  readonly nodes: readonly NodeSettings[];
}

const UNSYNCED_OVERRIDE = 'or add unsynced=allow to the URL to accept the risk';

export function hasReplicasIn({ replication }: KeyspaceSettings, dataCenter: string): boolean {
  if (replication['class']?.endsWith('NetworkTopologyStrategy') !== true) return true;
  return Number.parseInt(replication[dataCenter] ?? '0', 10) > 0;
}

/** Returns undefined if writes are durable. */
export function findDurabilityProblem(facts: DurabilityFacts): Diagnosis | undefined {
  const { target, isReplicated, keyspace, nodes } = facts;
  const replicas = countReplicas(keyspace);
  if (isReplicated && replicas === 1 && !target.allowsUnreplicated)
    return {
      cause: 'the keyspace has a single replica, so one disk failure can lose archived history',
      fix: 'raise its replication factor to 3 with ALTER KEYSPACE and run nodetool repair --full, or add unreplicated=allow to the URL to accept the risk',
    };
  if (target.allowsUnsynced) return undefined;
  if (!keyspace.hasDurableWrites)
    return {
      cause: 'the keyspace bypasses the commit log (durable_writes is false)',
      fix: `set durable_writes = true with ALTER KEYSPACE and run nodetool flush, ${UNSYNCED_OVERRIDE}`,
    };
  const unsynced = nodes.filter(({ sync }) => ![undefined, 'batch', 'group'].includes(sync));
  if (unsynced.length > 0)
    return {
      cause: `writes are acknowledged before they are synced on ${listNames(unsynced)}`,
      fix: `set commitlog_sync to batch or group in cassandra.yaml (batch in scylla.yaml), ${UNSYNCED_OVERRIDE}`,
    };
  // A node that this broker cannot reach may still acknowledge writes. Its last known setting is trusted only while
  // silent nodes cannot form a quorum by themselves.
  const silent = nodes.filter(({ isResponding }) => !isResponding);
  const unverified = silent.filter(
    ({ sync }) => sync === undefined || silent.length > replicas / 2,
  );
  if (unverified.length === 0) return undefined;
  return {
    cause: `commitlog_sync cannot be checked on ${listNames(unverified)}`,
    fix: `start or remove unavailable nodes and let brokers connect to every data center, ${UNSYNCED_OVERRIDE}`,
  };
}

/** Counts the full replicas in all data centers. A factor of `3/1` includes one transient replica. */
function countReplicas({ replication }: KeyspaceSettings): number {
  const { class: _strategy, ...factors } = replication;
  return Object.values(factors).reduce((sum, factor) => {
    const [all = 0, transient = 0] = factor.split('/').map(Number);
    return sum + all - transient;
  }, 0);
}

function listNames(nodes: readonly NodeSettings[]): string {
  return nodes.map(({ name }) => name).join(', ');
}
