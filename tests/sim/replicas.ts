/** Checks that all replicas end with the same state, regardless of which one was the last leader. */
import { encodeId } from '../../core/ids.ts';
import { readConversation, type ExpectedConversation } from './final-log.ts';
import { createReplicaReads } from './virtual-cluster.ts';
import type { Simulation } from './simulation.ts';

const LEVEL_MS = 60_000;
const TRIES = 20;

export async function checkReplicas(
  simulation: Simulation,
  logs: readonly ExpectedConversation[],
): Promise<void> {
  const { cluster, time } = simulation;
  if (cluster.nodes.length === 1) return;
  for (let i = 0; i < TRIES; i++) {
    await time.runUntil(time.nowMs + LEVEL_MS, () => cluster.isUp && cluster.isLevel);
    if (!cluster.isLevel || !cluster.isSettled) continue;
    const at = String(cluster.applied);
    const held: string[][] = [];
    await simulation.advanceUntilDone(async () => {
      for (const { store } of cluster.members) {
        const reads = store && createReplicaReads(store);
        const all: string[] = [];
        for (const { raw } of reads === undefined ? [] : logs)
          all.push(serializeLog(await readConversation(reads as NonNullable<typeof reads>, raw)));
        for (const { user } of reads === undefined ? [] : simulation.users)
          all.push(
            `${encodeId('usr', user)} ${String((await reads?.loadDirectory(user))?.open())}`,
          );
        held.push(all);
      }
    });
    // A write happened in the meantime, so the responses are not a consistent snapshot.
    if (String(cluster.applied) !== at || !cluster.isLevel) continue;
    const [first = []] = held;
    for (const [n, other] of held.entries())
      for (const [what, actual] of other.entries())
        if (actual !== first[what])
          simulation.reportViolation(
            `replica ${cluster.members[n]?.replica} holds other than ${cluster.members[0]?.replica}: ${actual}, not ${first[what]}`,
          );
    return;
  }
  if (!cluster.isSettled)
    simulation.reportViolation(`the voters are not the members: ${String(cluster.wanted)}`);
  simulation.reportViolation(`the replicas are not level: ${JSON.stringify(cluster.applied)}`);
}

function serializeLog(log: ExpectedConversation | undefined): string {
  return JSON.stringify(log, (_, value: unknown) =>
    value instanceof Map ? [...value].sort(([a], [b]) => (a < b ? -1 : 1)) : value,
  );
}
