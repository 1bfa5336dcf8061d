/** Checks that all replicas of each shard end with the same state, regardless of which one was the last leader. */
import type { StoreReads } from '../../broker/runtime/store-reads.ts';
import { getSlot } from '../../core/ids.ts';
import { readConversation, type ExpectedConversation } from './final-log.ts';
import { createReplicaReads, type VirtualCluster } from './virtual-cluster.ts';
import type { Simulation } from './simulation.ts';

type ReplicaRead = (reads: StoreReads) => Promise<string>;

/** The time for the remaining moves, in which shards move two at a time. */
const SETTLE_MS = 180_000;
const POLL_MS = 100;
const TRIES = 20;

export async function checkReplicas(
  simulation: Simulation,
  logs: readonly ExpectedConversation[],
): Promise<void> {
  const { cluster, time } = simulation;
  if (cluster.nodes.length === 1) return;
  const untilMs = time.nowMs + SETTLE_MS;
  const isReady = (): boolean => cluster.isUp && cluster.isSettled && cluster.isLevel;
  for (let i = 0; i < TRIES; i++) {
    while (!isReady() && time.nowMs < untilMs) {
      // A node with a wrong clock declines leadership, so a shard cannot finish moving to such nodes.
      if (time.nowMs > untilMs - SETTLE_MS / 2) simulation.faults.alignClocks();
      await time.runUntil(time.nowMs + POLL_MS);
    }
    if (!isReady()) break;
    const at = String(cluster.applied);
    const differences: string[] = [];
    await simulation.advanceUntilDone(async () => {
      const compare = async (key: Uint8Array, read: ReplicaRead): Promise<void> => {
        differences.push(...(await compareVoters(cluster, key, read)));
      };
      for (const { raw } of logs)
        await compare(raw, async (reads) => serializeLog(await readConversation(reads, raw)));
      for (const { user, userId } of simulation.users)
        await compare(
          user,
          async (reads) => `${userId} ${String((await reads.loadDirectory(user))?.open())}`,
        );
    });
    // A write happened in the meantime, so the responses are not a consistent snapshot.
    if (String(cluster.applied) !== at || !cluster.isLevel) continue;
    for (const difference of differences) simulation.reportViolation(difference);
    return;
  }
  if (!cluster.isSettled)
    simulation.reportViolation(
      `the voters do not match the placement on nodes ${String(cluster.wanted)}: ${describePlacement(cluster)}`,
    );
  simulation.reportViolation(`the replicas are not level: ${JSON.stringify(cluster.applied)}`);
}

function describePlacement(cluster: VirtualCluster): string {
  const { map, placement, shards, members } = cluster;
  return JSON.stringify({
    placement,
    voters: shards.map((shard) => cluster.getVoters(shard).map(({ replica }) => replica)),
    members: map?.members.map(({ id, state }) => `${id} ${state}`),
    versions: members.map((node) => node.map?.version),
    isRebalancing: map?.isRebalancing,
  });
}

/** Reads a conversation or an account from every voter of its shard, and describes the differences. */
async function compareVoters(
  cluster: VirtualCluster,
  key: Uint8Array,
  read: ReplicaRead,
): Promise<string[]> {
  const voters = cluster.getVoters(getSlot(key) % cluster.shards.length);
  const held: string[] = [];
  for (const { store } of voters)
    held.push(store === undefined ? 'nothing' : await read(createReplicaReads(store)));
  return held.flatMap((actual, i) =>
    actual === held[0]
      ? []
      : `replica ${voters[i]?.replica} holds other than ${voters[0]?.replica}: ${actual}, not ${held[0]}`,
  );
}

function serializeLog(log: ExpectedConversation | undefined): string {
  return JSON.stringify(log, (_, value: unknown) =>
    value instanceof Map ? [...value].sort(([a], [b]) => (a < b ? -1 : 1)) : value,
  );
}
