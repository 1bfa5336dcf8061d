/**
 * Keeps a starting node from serving until every shard is at `FEATURE_LEVEL_MIN`, so that gateways and workers never
 * check for a lower level. The shards' leaders raise the level (broker/runtime/settings-reconciler.ts). A level is never
 * lowered, so a node records the result in its cluster file and skips the barrier from then on.
 */
import { FEATURE_LEVEL_MIN } from '../../broker/conversation/features.ts';
import type { Clock, Timers } from '../../core/clock.ts';
import { ParleyError } from '../../core/errors.ts';
import type { Logger } from '../../core/monitoring/observe.ts';

export interface LevelBarrierOptions {
  /** Whether this node's data was below the level. Older nodes may then still be running. */
  readonly hasOldData: boolean;
  /** The count can grow during the wait, because a split may be in progress. */
  readonly countShards: () => number;
  /** Returns the level that this node's replica of each shard has applied, or 0 where it has none. */
  readonly readLocalLevels: () => Promise<readonly number[]>;
  /** Rejects unless the shard's leader confirms the level. */
  readonly confirmShard: (shard: number) => Promise<void>;
  readonly listOtherNodes: () => readonly number[];
  readonly isBroker: (node: number) => boolean;
  /** Rejects if the node is unreachable. */
  readonly fetchNodeLevel: (node: number) => Promise<number>;
  /** Called repeatedly once the wait is longer than a normal startup. */
  readonly onWaiting: (reason: string) => Promise<void>;
  readonly isStopping: () => boolean;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly timers: Timers;
  readonly log: Logger;
}

interface NodeSurvey {
  readonly outdated: readonly number[];
  readonly unreachableBrokers: readonly number[];
}

/** Elections and the raise itself normally fit into this time, so it passes without a report. */
const QUIET_MS = 3000;
const QUIET_POLL_MS = 50;
const POLL_MS = 1000;
const RESPONSE_MS = 1000;
const CONCURRENT_QUERIES_MAX = 64;
const LISTED_IDS_MAX = 8;

/** Rejects if the node stops first. */
export async function waitForMinimumLevel(options: LevelBarrierOptions): Promise<void> {
  const { clock, timers, log } = options;
  const quietUntilMs = clock.monotonicMs() + QUIET_MS;
  const confirmed = new Set<number>();
  let reported = '';
  while (!options.isStopping()) {
    const shards = await findUnconfirmedShards(options, confirmed);
    const isQuiet = clock.monotonicMs() < quietUntilMs;
    const needsSurvey = shards.length === 0 ? options.hasOldData || reported !== '' : !isQuiet;
    const nodes = needsSurvey ? await surveyNodes(options) : undefined;
    if (shards.length === 0 && (nodes?.outdated.length ?? 0) === 0) {
      if (options.hasOldData || reported !== '')
        log.info(`every shard is at feature level ${FEATURE_LEVEL_MIN} or higher`);
      return;
    }
    if (nodes !== undefined && !isQuiet) {
      const reason = describeWait(shards, nodes);
      if (reason !== reported) log.warn(`this node is not serving yet: ${reason}`);
      reported = reason;
      await options.onWaiting(reason);
    }
    await new Promise<void>((done) => void timers.after(isQuiet ? QUIET_POLL_MS : POLL_MS, done));
  }
  throw new ParleyError(
    'BACKEND_UNAVAILABLE',
    'the node was stopped while it waited for its shards',
  );
}

/** Any replica that has applied the level proves it, so the shards of this node need no leader. */
async function findUnconfirmedShards(
  { countShards, readLocalLevels, confirmShard, timers }: LevelBarrierOptions,
  confirmed: Set<number>,
): Promise<readonly number[]> {
  const levels = await readLocalLevels();
  for (const [shard, level] of levels.entries())
    if (level >= FEATURE_LEVEL_MIN) confirmed.add(shard);
  const listUnconfirmed = (): number[] =>
    [...Array(Math.max(countShards(), levels.length)).keys()].filter((one) => !confirmed.has(one));
  for (;;) {
    const batch = listUnconfirmed().slice(0, CONCURRENT_QUERIES_MAX);
    if (batch.length === 0) return [];
    await waitForResponses(
      timers,
      batch.map((shard) => confirmShard(shard).then(() => confirmed.add(shard))),
    );
    if (batch.some((shard) => !confirmed.has(shard))) return listUnconfirmed();
  }
}

async function surveyNodes(options: LevelBarrierOptions): Promise<NodeSurvey> {
  const nodes = options.listOtherNodes().toSorted((a, b) => a - b);
  const levels = new Map<number, number>();
  await waitForResponses(
    options.timers,
    nodes.map(async (node) => levels.set(node, await options.fetchNodeLevel(node))),
  );
  return {
    outdated: nodes.filter((node) => (levels.get(node) ?? Infinity) < FEATURE_LEVEL_MIN),
    unreachableBrokers: nodes.filter((node) => !levels.has(node) && options.isBroker(node)),
  };
}

/** A request that fails or is late is repeated in the next round. */
function waitForResponses(timers: Timers, requests: readonly Promise<unknown>[]): Promise<void> {
  return new Promise((done) => {
    const timer = timers.after(RESPONSE_MS, done);
    void Promise.allSettled(requests).then(() => {
      timer.cancel();
      done();
    });
  });
}

function describeWait(shards: readonly number[], nodes: NodeSurvey): string {
  const { outdated, unreachableBrokers } = nodes;
  const steps = [];
  if (outdated.length > 0)
    steps.push(`stop ${formatIds('node', outdated)} and start this version there`);
  if (unreachableBrokers.length > 0) steps.push(`start ${formatIds('broker', unreachableBrokers)}`);
  const cause =
    shards.length === 0
      ? 'waiting for nodes that run a version before 0.7.0 or hold the upgrade to it'
      : `waiting for ${formatIds('shard', shards)} to confirm feature level ${FEATURE_LEVEL_MIN}`;
  return `${cause}: ${steps.join(', and ') || 'run "parley doctor" if this continues'}`;
}

function formatIds(noun: string, ids: readonly number[]): string {
  const more = ids.length > LISTED_IDS_MAX ? ` and ${ids.length - LISTED_IDS_MAX} more` : '';
  return `${noun}${ids.length > 1 ? 's' : ''} ${ids.slice(0, LISTED_IDS_MAX).join(', ')}${more}`;
}
