/**
 * Notices that nodes use different copies of one store. Each node compares itself with the next node that has the store.
 * These comparisons form a ring, so they cover the cluster with one call per node.
 */
import { randomUUID } from 'node:crypto';
import type { Logger } from '../../../core/monitoring/observe.ts';
import type { Plain } from '../../../proto/codec.ts';
import type { Trouble } from '../../../proto/gen/parley/admin/v1/troubles_pb.ts';
import type { AdminCalls } from '../../../platform/service/admin-calls.ts';
import { PING_VALUE, type CopyProbe } from './copy-probes.ts';
import { SerialTask } from './serial-task.ts';

interface SplitWatchDependencies {
  readonly node: number;
  readonly store: keyof typeof STORES;
  /** Returns undefined if this node does not use the store. */
  readonly probe: () => CopyProbe | undefined;
  readonly getCalls: (node: number) => Pick<AdminCalls, 'readStoreProbe'>;
  readonly log: Logger;
}

/** A routine check reuses a match for `reuseMs`. A bucket charges for each write, and may keep it as a version. */
const STORES = {
  database: { name: 'database', setting: 'PARLEY_POSTGRES_URL', reuseMs: 50_000 },
  files: {
    name: 'file store',
    setting: 'PARLEY_MEDIA_DIR or PARLEY_MEDIA_S3_URL',
    reuseMs: 590_000,
  },
} as const;

export class SplitWatch {
  readonly #deps: SplitWatchDependencies;
  readonly #comparison = new SerialTask(() => this.#compare());
  #peers: readonly number[] = [];
  #matchedMs = -Infinity;
  #wasSplit = false;

  constructor(deps: SplitWatchDependencies) {
    this.#deps = deps;
  }

  async check(nodes: readonly number[], isRoutine: boolean): Promise<Plain<Trouble>[]> {
    const { node, store, log } = this.#deps;
    const { name, setting, reuseMs } = STORES[store];
    if (isRoutine && !this.#wasSplit && performance.now() - this.#matchedMs < reuseMs) return [];
    const sorted = nodes.toSorted((a, b) => a - b);
    this.#peers = [...sorted.filter((one) => one > node), ...sorted.filter((one) => one < node)];
    const other = await this.#comparison.run();
    const wasSplit = this.#wasSplit;
    this.#wasSplit = other !== undefined;
    if (other === undefined) return [];
    const what = `nodes ${Math.min(node, other)} and ${Math.max(node, other)} use different copies of the ${name}`;
    const advice = `stop the nodes that use the wrong copy, correct their ${setting}, and follow docs/operate/recover-from-a-failure.md`;
    if (!wasSplit) log.error(`${what}: ${advice}`);
    return [{ node: 0, what, advice }];
  }

  /** Returns the next node if it uses another copy. */
  async #compare(): Promise<number | undefined> {
    const { store, getCalls } = this.#deps;
    const probe = this.#deps.probe();
    if (probe === undefined) return undefined;
    for (const peer of this.#peers) {
      const read = async (value: string): Promise<boolean> =>
        (await getCalls(peer).readStoreProbe({ store, value })).found;
      // Skips a node that is down or lacks this store, before anything is written.
      if ((await read(PING_VALUE).catch(() => undefined)) === undefined) continue;
      // A failover between the write and the read can lose one value.
      if (!(await isVisible(probe, read)) && !(await isVisible(probe, read))) return peer;
      this.#matchedMs = performance.now();
      break;
    }
    return undefined;
  }
}

async function isVisible(probe: CopyProbe, read: CopyProbe['has']): Promise<boolean> {
  const value = randomUUID();
  await probe.write(value);
  try {
    return await read(value);
  } finally {
    await probe.remove?.(value);
  }
}
