/** The admin.v1 handlers that split shards. They keep no state, so any node can continue an interrupted split. */
import { FEATURE_LEVEL_MIN } from '../broker/conversation/features.ts';
import { SHARDS_MAX } from '../broker/placement/shard-map.ts';
import type { StoreReport } from '../broker/runtime/peers/store-report.ts';
import { ParleyError, toParleyError } from '../core/errors.ts';
import type { AdminCalls, AdminHandlers } from '../platform/service/admin-calls.ts';
import type { Problem } from './problems.ts';

export interface AdminSplits {
  report(): Promise<StoreReport>;
  prepareSplit(shards: number): Promise<number>;
  beginSplit(shards: number): Promise<void>;
}

interface SplitServiceOptions {
  readonly brokers: () => readonly number[];
  /** Throws while the node is starting. */
  readonly store: () => AdminSplits;
  readonly getCalls: (node: number) => AdminCalls;
  /** Includes the gateways. */
  readonly nodes: () => readonly number[];
}

export class SplitService {
  readonly #options: SplitServiceOptions;

  constructor(options: SplitServiceOptions) {
    this.#options = options;
  }

  readonly split: AdminHandlers['splitShards'] = async ({ shards: target }) => {
    if (target < 1 || SHARDS_MAX % target !== 0)
      throw new ParleyError(
        'BAD_FIELD',
        `the shard count must be a power of two up to ${SHARDS_MAX}, such as 64`,
      );
    const brokers = this.#options.brokers();
    // A doubling that has begun needs only a majority of each shard.
    const results = await Promise.allSettled(brokers.map((node) => this.#stepNode(node, {})));
    const reports = results.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
    if (reports.length === 0) throw nodesNotReadyError('no broker is ready');
    const current = Math.max(...reports.map(({ shards }) => shards));
    if (target < current)
      throw new ParleyError(
        'BAD_FIELD',
        `there are already ${current} shards, and shards cannot be merged: specify a higher count`,
      );

    const ready = new Set(reports.flatMap(({ shardsLed }) => shardsLed));
    for (const shard of reports.flatMap(({ shardsSplitting }) => shardsSplitting))
      ready.delete(shard);
    const isSettled = ready.size === current && reports.every(({ shards }) => shards === current);
    if (!isSettled) {
      const awaitedNodes = brokers.filter((_, i) => {
        const result = results[i];
        return result?.status !== 'fulfilled' || result.value.shards < current;
      });
      return { phase: 'splitting', shards: current, remaining: current - ready.size, awaitedNodes };
    }
    if (target === current) return { phase: 'done', shards: current };

    await this.#assertNodesReady();
    const shards = 2 * current;
    const prepared = await Promise.all(brokers.map((node) => this.#stepNode(node, { shards })));
    const remaining = prepared.reduce((sum, { replicasUnprepared }) => sum + replicasUnprepared, 0);
    if (remaining > 0) return { phase: 'preparing', shards, remaining };
    await this.#stepNode(brokers[0] ?? 0, { shards, begin: true });
    return { phase: 'splitting', shards, remaining: shards };
  };

  readonly step: AdminHandlers['stepSplit'] = async ({ shards, begin }) => {
    const store = this.#options.store();
    if (begin) {
      await this.#assertNodesReady();
      await store.beginSplit(shards);
    }
    const replicasUnprepared = begin || shards === 0 ? 0 : await store.prepareSplit(shards);
    const { shards: reports } = await store.report();
    return {
      shards: reports.length,
      replicasUnprepared,
      shardsLed: reports.filter(({ isLeading }) => isLeading).map(({ shard }) => shard),
      shardsSplitting: reports.filter(({ isSplitting }) => isSplitting).map(({ shard }) => shard),
    };
  };

  /** Returns the problems to show in `parley doctor`. */
  async findProblems(): Promise<readonly Problem[]> {
    const { shards } = await this.#options.store().report();
    const { length } = shards.filter(({ isSplitting }) => isSplitting);
    const advice = 'start any nodes that are down; the split then finishes by itself';
    return length === 0
      ? []
      : [{ what: `has not finished splitting ${length} of its shards`, advice }];
  }

  /** Adds the node's ID to errors. */
  #stepNode(
    node: number,
    step: Parameters<AdminCalls['stepSplit']>[0],
  ): ReturnType<AdminCalls['stepSplit']> {
    return this.#options
      .getCalls(node)
      .stepSplit(step)
      .catch((thrown: unknown) => {
        const { reason, message } = toParleyError(thrown);
        throw new ParleyError(reason, `node ${node}: ${message}`);
      });
  }

  async #assertNodesReady(): Promise<void> {
    const { nodes, getCalls } = this.#options;
    const checks = nodes().map((node) =>
      getCalls(node)
        .getFeatureLevel({})
        .then(
          // A node reports the first level until it knows its cluster.
          ({ level }) => (level < FEATURE_LEVEL_MIN ? [`node ${node} is starting`] : []),
          () => [`node ${node} is unreachable`],
        ),
    );
    const causes = (await Promise.all(checks)).flat();
    if (causes.length > 0) throw nodesNotReadyError(causes.join(', '));
  }
}

function nodesNotReadyError(cause: string): ParleyError {
  return new ParleyError(
    'SHARD_UNAVAILABLE',
    `${cause}, and a split needs every node: start the nodes that parley doctor names`,
  );
}
