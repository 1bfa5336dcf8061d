/** The state-space searches that run as part of the test suite. Each one finishes within a second. */
import type { Action, Scope } from './small-scope.ts';

const LED_BY_1: readonly Action[] = [{ do: 'stand', id: 1 }, { do: 'settle' }];

export const SCOPES: readonly Scope[] = [
  // Exhaustive search with a single voter and two crashes at any point.
  {
    replicas: 1,
    prefix: [],
    candidacies: 3,
    proposals: 2,
    crashes: 2,
    areDisksSlow: true,
    statesMax: 1_000,
  },
  // Two replicas with slow disks, starting from the initial state.
  {
    replicas: 2,
    prefix: [],
    candidacies: 2,
    proposals: 1,
    crashes: 1,
    areDisksSlow: true,
    statesMax: 2_000,
  },
  // Exhaustive search with two replicas that have already elected a leader.
  {
    replicas: 2,
    prefix: LED_BY_1,
    candidacies: 2,
    proposals: 1,
    crashes: 1,
    areDisksSlow: false,
    statesMax: 3_000,
  },
  // Three replicas with two concurrent candidates.
  {
    replicas: 3,
    prefix: LED_BY_1,
    candidacies: 2,
    proposals: 1,
    crashes: 0,
    areDisksSlow: false,
    statesMax: 1_500,
  },
];
