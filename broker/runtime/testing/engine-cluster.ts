/** A cluster of stores with an in-memory engine. Ana is a client that retries each message until it is acknowledged. */
import assert from 'node:assert/strict';
import { RECORD } from '../../../core/wire/record.ts';
import { seededRandom } from '../../../core/testing/seeded-random.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import {
  MemoryLogs,
  type MemoryLogEngine,
} from '../../../storage-engine/log-engines/memory-log-engine.ts';
import { createRecordCipher } from '../../../storage-engine/log-engines/record-cipher.ts';
import { isEngineEra } from '../../consensus/log-backend.ts';
import type { EngineOptions } from '../log/engine-manager.ts';
import { DIRECT, buildMessage } from './test-commands.ts';
import { TestCluster } from './test-cluster.ts';
import type { TestNode, TestNodeOptions } from './test-node.ts';

export const ENGINE_URL = 'memory://logs';
const PATIENCE_MS = 60_000;

interface EngineClusterOptions extends Omit<TestNodeOptions, 'cluster' | 'engines'> {
  /**
   * If true, the cluster starts as if an external log engine were configured. Otherwise the shards start out on their
   * own logs.
   */
  readonly beginsOnEngine: boolean;
  readonly isWeak?: boolean;
  readonly getEngineOptions?: (node: TestNode) => Partial<EngineOptions>;
}

export class EngineCluster {
  readonly cluster: TestCluster;
  readonly logs: MemoryLogs;
  /** Each node's most recent connection to the engine. */
  readonly ends: Map<TestNode, MemoryLogEngine> = new Map();
  /** The number of Ana's last acknowledged message. */
  lastAcked = 0;

  constructor(replicas: number, options: EngineClusterOptions) {
    const time = new VirtualTime();
    const { isWeak = false, seed = 1 } = options;
    this.logs = new MemoryLogs({ timers: time, random: seededRandom(seed), isWeak });
    this.cluster = new TestCluster(replicas, {
      limits: { shards: 2 },
      ...options,
      engines: (node) => ({
        ...this.#buildEngineOptions(node, options.beginsOnEngine),
        ...options.getEngineOptions?.(node),
      }),
    });
    this.cluster.times.push(time);
  }

  #buildEngineOptions(node: TestNode, hasSetting: boolean): EngineOptions {
    // Close the old connection. Otherwise the engine would trigger callbacks left over from the node's previous run.
    void this.ends.get(node)?.close();
    return {
      url: hasSetting ? ENGINE_URL : undefined,
      open: () => {
        const end = this.logs.connect(node.time);
        this.ends.set(node, end);
        return end;
      },
      seal: createRecordCipher(new Uint8Array(32).fill(3), new Uint8Array(16).fill(5)),
    };
  }

  static async create(replicas: number, options: EngineClusterOptions): Promise<EngineCluster> {
    const started = new EngineCluster(replicas, options);
    const { cluster } = started;
    await Promise.all(cluster.nodes.map((node) => node.until(node.store.recover())));
    await started.waitForLeaders();
    return started;
  }

  get shard(): number {
    return this.cluster.node(1).store.map.getShard(DIRECT);
  }

  /** The replica that is the leader for Ana's direct conversation. */
  get leader(): number {
    return this.cluster.getLeaders()[this.shard] ?? 0;
  }

  get present(): readonly TestNode[] {
    return this.cluster.nodes.filter((_, i) => !this.cluster.away.has(i + 1));
  }

  /** Waits until every shard has a leader, and returns how long that took. */
  waitForLeaders(): Promise<number> {
    const { cluster } = this;
    return cluster.until(() => cluster.getLeaders().every((one) => one !== undefined), PATIENCE_MS);
  }

  /**
   * Checks that each message's sequence number matches its position in the send order, which proves that no earlier
   * message was lost or duplicated.
   */
  async sendMessages(count: number, more?: Parameters<typeof buildMessage>[1]): Promise<void> {
    const { cluster } = this;
    for (const last = this.lastAcked + count; this.lastAcked < last;) {
      await cluster.until(() => this.leader !== 0, PATIENCE_MS);
      const node = cluster.node(this.leader);
      const { store } = node;
      const gateway = node.connectGateway();
      const request = gateway.command(buildMessage(this.lastAcked + 1, more));
      const isOver = (): boolean =>
        gateway.findResponse(request) !== undefined || node.store !== store;
      await cluster.until(isOver, PATIENCE_MS);
      gateway.link.close();
      const answer = gateway.findResponse(request);
      if (answer?.kind === RECORD.error)
        assert.match(
          gateway.expectRejection(request).reason,
          /NOT_LEADER|UNKNOWN|SHARD_UNAVAILABLE/,
        );
      else if (answer !== undefined)
        assert.equal(gateway.expectCommit(request).sequence, ++this.lastAcked);
    }
  }

  /** Runs one iteration of the `parley log move` loop. */
  requestMove(url: string | undefined): void {
    for (const { store } of this.present) store.engines.move(url).catch(() => undefined);
  }

  /** Resolves once every live node sees that all shards have moved and every shard has a leader. */
  async move(url: string | undefined): Promise<void> {
    const hasArrived = ({ store }: TestNode): boolean =>
      store.units.every(({ log }) => isEngineEra(log.keeper.era) === (url !== undefined));
    for (let round = 0; !this.present.every(hasArrived); round++) {
      assert.ok(round < 600, 'the move ends');
      this.requestMove(url);
      await this.cluster.advance(100);
    }
    await this.waitForLeaders();
  }

  /** Checks that all acknowledged messages are present, no node has failed, and all nodes have converged. */
  async assertConverged(): Promise<void> {
    const { cluster } = this;
    await this.sendMessages(1);
    const states = (): Set<string> =>
      new Set(this.present.map(({ store }) => store.units.map((u) => u.shard.applied).join()));
    await cluster.until(() => states().size === 1, PATIENCE_MS);
    for (const { fatal, store } of this.present) {
      assert.equal(fatal, undefined);
      assert.equal(store.peerCounts.differences, 0);
      assert.ok(store.units.every(({ shard }) => !shard.hasFailed));
    }
  }
}
