import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ParleyError } from '../core/errors.ts';
import type { Plain } from '../proto/codec.ts';
import type { NodeReport, NodeState, Replica } from '../proto/gen/parley/admin/v1/admin_pb.ts';
import { buildClusterView, describeUnreachable, type NodeResult } from './cluster-view.ts';

/** Builds the report of a node that leads the given shards (out of four). Node 3 is two entries behind on each of them. */
function nodeResult(
  node: number,
  leads: readonly number[],
  state: Partial<Plain<NodeState>> = {},
): NodeResult {
  const replicas = [0, 1, 2, 3].map(
    (shard): Plain<Replica> => ({
      shard,
      leader: leads.includes(shard) ? node : 0,
      stopped: false,
      followers: leads.includes(shard) ? [{ node: 3, entriesBehind: 2, well: true }] : [],
    }),
  );
  // Tests fill in only the fields that they check.
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  const answer = { state: { timeMs: 1000, ...state }, replicas } as Plain<NodeReport>;
  return { node, address: `host-${node}`, answer, askedMs: 900, answeredMs: 1100 };
}

describe('the cluster as one node sees it', () => {
  it("is assembled from each leader's report, including information about unresponsive nodes", () => {
    const unreachable = {
      ...nodeResult(3, []),
      answer: describeUnreachable(new ParleyError('DEADLINE', 'no response from host-3')),
    };
    const { nodes, shards } = buildClusterView([
      nodeResult(1, [0, 1]),
      nodeResult(2, [2]),
      unreachable,
    ]);
    assert.deepEqual(
      shards.map(({ leader }) => leader),
      [1, 1, 2, 0],
    );
    assert.deepEqual(
      nodes.map((node) => [node.shardsLed, node.shardsHeld, node.entriesBehind, node.unreachable]),
      [
        [2, 4, 0, undefined],
        [1, 4, 0, undefined],
        [0, undefined, 6, 'no response from host-3'],
      ],
    );
  });

  it('identifies an unreachable leader through its followers', () => {
    const follower = nodeResult(1, []);
    assert.ok('replicas' in follower.answer);
    const replicas = follower.answer.replicas.map((replica) => ({ ...replica, leader: 2 }));
    const answer = { ...follower.answer, replicas };
    const { nodes, shards } = buildClusterView([
      { ...follower, answer },
      {
        ...nodeResult(2, []),
        answer: describeUnreachable(new ParleyError('DEADLINE', 'no response from host-2')),
      },
    ]);
    assert.deepEqual([shards[0]?.leader, nodes[1]?.shardsLed], [2, 4]);
  });

  it('does not name a leader that reports that it no longer leads', () => {
    const follower = nodeResult(1, []);
    assert.ok('replicas' in follower.answer);
    const replicas = follower.answer.replicas.map((replica) => ({ ...replica, leader: 2 }));
    const answer = { ...follower.answer, replicas };
    const { shards } = buildClusterView([{ ...follower, answer }, nodeResult(2, [0, 1, 2])]);
    assert.deepEqual(
      shards.map(({ leader }) => leader),
      [2, 2, 2, 0],
    );
  });

  it('does not count shards as held until their state has arrived', () => {
    const { nodes } = buildClusterView([nodeResult(1, [], { shardsLacking: 3 })]);
    assert.equal(nodes[0]?.shardsHeld, 1);
  });

  it('reports only the clock skew that the round-trip time cannot explain', () => {
    const aheadMs = (timeMs: number): number | undefined =>
      buildClusterView([nodeResult(1, [], { timeMs })]).nodes[0]?.clockAheadMs;
    assert.deepEqual([900, 1100, 1700, 300].map(aheadMs), [0, 0, 600, -600]);
  });
});
