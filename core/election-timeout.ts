/** The election timeout, which stores use to elect leaders and gateways use to wait for them. */
interface ElectionSettings {
  readonly electionTimeoutMs: number;
  readonly roundTripMs: number;
}

/** Leaves time for retransmissions, and makes candidates start two round trips apart (election.ts). */
const ELECTION_ROUND_TRIPS = 10;

export function getElectionTimeoutMs(settings: ElectionSettings): number {
  return Math.max(settings.electionTimeoutMs, ELECTION_ROUND_TRIPS * settings.roundTripMs);
}
