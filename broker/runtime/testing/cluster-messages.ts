/** Test helpers that send messages from Ana to Bo through whichever store leads their direct conversation. */
import assert from 'node:assert/strict';
import { DIRECT, buildMessage } from './test-commands.ts';
import type { TestCluster } from './test-cluster.ts';

/** Returns the replica that leads the shard of the direct conversation between Ana and Bo. */
export function getDirectLeader(cluster: TestCluster): number {
  const leader = cluster.getLeaders()[cluster.node(1).store.map.getShard(DIRECT)];
  assert.ok(leader !== undefined);
  return leader;
}

/** Sends numbered messages through the current leader, waiting for each one to be acknowledged before sending the next. */
export async function sendMessages(
  cluster: TestCluster,
  from: number,
  count: number,
  more?: Parameters<typeof buildMessage>[1],
): Promise<void> {
  const gateway = cluster.node(getDirectLeader(cluster)).connectGateway();
  for (let number = from; number < from + count; number++) {
    const request = gateway.command(buildMessage(number, more));
    await cluster.until(() => gateway.findResponse(request) !== undefined);
    assert.equal(gateway.expectCommit(request).sequence, number);
  }
}
