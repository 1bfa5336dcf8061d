/**
 * A store deletes no expired messages until the shards have the current legal holds, because a hold can be added while the
 * server is stopped, as after a restore. A broker has no database, so it queries the gateways.
 */
import type { Timers } from '../../core/clock.ts';
import type { Logger } from '../../core/monitoring/observe.ts';

interface HoldWaitOptions {
  /** The nodes to query, with the likeliest first. */
  readonly listNodes: () => readonly number[];
  /** Rejects if the node is unreachable or serves no clients. */
  readonly queryNode: (node: number) => Promise<{ readonly awaitsHolds?: boolean | undefined }>;
  readonly isStopping: () => boolean;
  readonly timers: Timers;
  readonly log: Logger;
}

const POLL_MS = 1_000;
const POLLS_BEFORE_WARNING = 60;

/** Also resolves if this node stops. */
export async function waitForRemoteHolds(options: HoldWaitOptions): Promise<void> {
  const { listNodes, queryNode, isStopping, timers, log } = options;
  for (let poll = 0; !isStopping(); poll++) {
    const nodes = listNodes();
    const node = nodes[poll % nodes.length];
    const state = node === undefined ? undefined : await queryNode(node).catch(() => undefined);
    if (state !== undefined && state.awaitsHolds !== true) return;
    if (poll === POLLS_BEFORE_WARNING)
      log.warn(
        'expired messages are not deleted until a gateway confirms the legal holds: start a gateway, and check it with parley doctor',
      );
    await new Promise<void>((resolve) => void timers.after(POLL_MS, resolve));
  }
}
