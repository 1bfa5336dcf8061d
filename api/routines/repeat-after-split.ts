/** Keeps routines that group their queries by shard correct while the shard count changes. */
import type { GatewayContext } from '../methods/contract.ts';
import type { Routine } from './routine.ts';

/**
 * Runs a read-only routine again if the shards were split in the meantime. A store announces the new count before any
 * response that depends on it, so an unchanged count proves that the responses match the queries.
 */
export function* repeatAfterSplit<T>(
  context: Pick<GatewayContext, 'shardCount'>,
  start: () => Routine<T>,
): Routine<T> {
  for (;;) {
    const { shardCount } = context;
    try {
      const result = yield* start();
      if (shardCount === context.shardCount) return result;
    } catch (error) {
      if (shardCount === context.shardCount) throw error;
    }
  }
}
