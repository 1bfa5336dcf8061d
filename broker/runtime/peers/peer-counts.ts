/** Counters that describe a store's traffic with its peers, for metrics. */
import type { SnapshotCounts } from '../snapshots/snapshots.ts';
import type { StateTransfers } from './state-transfers.ts';

/** Shard state transfers to and from other stores. */
interface TransferCounts {
  readonly sentBytes: number;
  readonly receivedBytes: number;
  readonly underWay: number;
  /** The number of times that a shard has switched to state from another store or from a snapshot. */
  readonly replaced: number;
  readonly isSending: boolean;
  /** The number of shards that are still waiting for their state. */
  readonly lacking: number;
}

export interface PeerCounts extends TransferCounts {
  readonly refusedFrames: number;
  /** The number of log spans for which this replica's effects differed from another replica's. */
  readonly differences: number;
  readonly linksDown: number;
  readonly snapshots: SnapshotCounts | undefined;
}

export function countTransfers(transfers: StateTransfers | undefined): TransferCounts {
  const { sentBytes = 0, underWay = 0, isSending = false, arrivals } = transfers ?? {};
  const { bytes: receivedBytes = 0, lacking = 0, replaced = 0 } = arrivals ?? {};
  return { sentBytes, receivedBytes, underWay, replaced, isSending, lacking };
}
