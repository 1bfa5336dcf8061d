/** Quorum calculations. A joint configuration requires a majority of both the new and the old voters. */
import { invariant } from '../../core/invariant.ts';
import type { ReplicaId } from '../../core/ids.ts';
import type { Configuration } from './message.ts';

export type VoteOutcome = 'won' | 'lost' | 'pending';

/** Returns the highest value that a quorum has reached. `valueOf` returns the value for one voter. */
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

/** An election is lost as soon as a quorum is impossible even with all outstanding votes. */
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
  // The values are in descending order, so the value at index n/2 has been reached by floor(n/2) + 1 voters, a
  // majority.
  const reached = values[voters.length >> 1];
  invariant(reached !== undefined, 'quorum.majority-exists');
  return reached;
}
