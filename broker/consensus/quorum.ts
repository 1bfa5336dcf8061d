/** Quorum calculations. A joint configuration requires a majority of both the new and the old voters. */
import { invariant } from '../../core/invariant.ts';
import type { ReplicaId } from '../../core/ids.ts';
import type { Configuration } from './message.ts';

export type VoteOutcome = 'won' | 'lost' | 'pending';

/** Returns the highest value reached by a quorum of voters. `valueOf` returns a single voter's value. */
export function computeQuorumValue(
  configuration: Configuration,
  valueOf: (id: ReplicaId) => number,
): number {
  const { voters, outgoing } = configuration;
  invariant(voters.length > 0, 'quorum.has-voters');
  const incoming = majorityValue(voters, valueOf);
  return outgoing.length === 0 ? incoming : Math.min(incoming, majorityValue(outgoing, valueOf));
}

export function isQuorum(configuration: Configuration, has: (id: ReplicaId) => boolean): boolean {
  return computeQuorumValue(configuration, (id) => (has(id) ? 1 : 0)) === 1;
}

/** An election is lost as soon as the candidate cannot reach a quorum even if it wins all the outstanding votes. */
export function tallyVotes(
  configuration: Configuration,
  votes: ReadonlyMap<ReplicaId, boolean>,
): VoteOutcome {
  if (isQuorum(configuration, (id) => votes.get(id) === true)) return 'won';
  return isQuorum(configuration, (id) => votes.get(id) !== false) ? 'pending' : 'lost';
}

function majorityValue(voters: readonly ReplicaId[], valueOf: (id: ReplicaId) => number): number {
  const [first] = voters;
  invariant(first !== undefined, 'quorum.half-has-voters');
  if (voters.length === 1) return valueOf(first);
  const values = voters.map(valueOf).sort((a, b) => b - a);
  // The values are sorted in descending order, so a majority of the voters (floor(n/2) + 1) have reached the value at
  // index n/2.
  const reached = values[voters.length >> 1];
  invariant(reached !== undefined, 'quorum.majority-exists');
  return reached;
}
