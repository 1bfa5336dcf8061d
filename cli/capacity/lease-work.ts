/** The primary's CPU time for the shard leases of push and search workers, which a small calibration cannot observe. */
import { getPollStride } from '../../platform/database/poll-stride.ts';
import { RENEW_MS } from '../../platform/journal/contract.ts';

/** The average of `node tests/cluster/lease-bench.ts` with 1,024 and 2,048 workers, from one run on a busy machine. */
const STATEMENT_US = { save: 1297, renew: 2449 } as const;
/** The cost is assumed to grow linearly up to this size. */
const MEASURED_WORKERS = 1024;

/** Returns the cores that one journal consumer uses with a worker on every node. */
export function computeLeaseCores(nodes: number): number {
  const us = (STATEMENT_US.save + STATEMENT_US.renew) * Math.min(1, (nodes - 1) / MEASURED_WORKERS);
  return (nodes * us) / (RENEW_MS * getPollStride(nodes)) / 1000;
}
