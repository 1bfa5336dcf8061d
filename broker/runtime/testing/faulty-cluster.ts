/** A cluster whose chosen replicas throw after they have applied a command, which leaves their memory modified. */
import assert from 'node:assert/strict';
import { hex } from '../../../core/bytes.ts';
import { encodeCommand } from '../../../core/commands/command-codec.ts';
import {
  COMMAND_KIND,
  commandKey,
  NO_ID,
  QUARANTINE_ACTION,
} from '../../../core/commands/command.ts';
import { TRANSIENT_REASONS } from '../../../core/errors.ts';
import { RECORD } from '../../../core/wire/record.ts';
import { RowView } from '../../../core/commands/row.ts';
import { PREFIX } from '../../../storage-engine/keys.ts';
import { DirectoryMachine } from '../../account/account-machine.ts';
import { createConversationMachine } from '../../conversation/test-kit.ts';
import { scanEntries } from '../peers/shard-content.ts';
import type { Quarantine } from '../quarantine/quarantine-table.ts';
import type { ShardUnit } from '../shard/shard-unit.ts';
import { EngineCluster } from './engine-cluster.ts';
import type { TestCluster } from './test-cluster.ts';
import { ALL_ROWS, DIRECT } from './test-commands.ts';
import type { TestNode } from './test-node.ts';

const PATIENCE_MS = 30_000;

export class FaultyCluster {
  readonly cluster: TestCluster;
  /** The replicas that have the bug. */
  faulty: readonly number[];
  isPoison = (command: Uint8Array): boolean => Buffer.from(command).includes('poison');
  readonly #engines: EngineCluster;

  private constructor(engines: EngineCluster) {
    this.#engines = engines;
    this.cluster = engines.cluster;
    this.faulty = this.cluster.nodes.map((_, i) => i + 1);
    for (const replica of this.faulty) {
      const { options, store } = this.cluster.node(replica);
      const machine = (): object => this.#inject(replica, createConversationMachine());
      const createAccounts = (): object => this.#inject(replica, new DirectoryMachine());
      Object.assign(options, { machine });
      Object.assign(store.options, { createMachine: machine, createAccounts });
    }
  }

  static async create(
    replicas: number,
    options: Partial<ConstructorParameters<typeof EngineCluster>[1]> = {},
  ): Promise<FaultyCluster> {
    const engines = new EngineCluster(replicas, {
      limits: { shards: 1 },
      beginsOnEngine: false,
      ...options,
    });
    const created = new FaultyCluster(engines);
    for (const node of engines.present) await node.until(node.store.recover());
    await engines.waitForLeaders();
    return created;
  }

  get leader(): number {
    return this.#engines.leader;
  }

  getUnit(replica: number, key: Uint8Array = DIRECT): ShardUnit {
    const { store } = this.cluster.node(replica);
    return store.units[store.map.getShard(key)] ?? assert.fail('the node is not running');
  }

  async waitForLeader(key: Uint8Array = DIRECT): Promise<TestNode> {
    const find = (): TestNode | undefined =>
      this.#engines.present.find(
        ({ store }) => store.units[store.map.getShard(key)]?.shard.isServing,
      );
    await this.cluster.until(() => find() !== undefined, PATIENCE_MS);
    return find() ?? assert.fail();
  }

  /** Retries transient errors as a gateway does. Returns the sequence, or the reason for the rejection. */
  async submit(command: Uint8Array): Promise<number | string> {
    for (let attempt = 0; attempt < 100; attempt++) {
      const gateway = (await this.waitForLeader(commandKey(command))).connectGateway();
      const request = gateway.command(command);
      await this.cluster.until(() => gateway.findResponse(request) !== undefined, PATIENCE_MS);
      gateway.link.close();
      if (gateway.findResponse(request)?.kind === RECORD.commit)
        return gateway.expectCommit(request).sequence;
      const { reason } = gateway.expectRejection(request);
      if (!TRANSIENT_REASONS.has(reason)) return reason;
    }
    return assert.fail('the command got no final response');
  }

  async getQuarantine(key: Uint8Array = DIRECT): Promise<Quarantine | undefined> {
    const { store } = await this.waitForLeader(key);
    return store.units[store.map.getShard(key)]?.quarantine.get(key);
  }

  /** Returns the entries of a release whose first step is `first`. */
  async buildRelease(first: 'retry' | 'discard', key: Uint8Array = DIRECT): Promise<Uint8Array[]> {
    const { failedIndex = 0, commands = [] } = (await this.getQuarantine(key)) ?? {};
    const header = {
      kind: COMMAND_KIND.quarantine,
      timeMs: 0,
      key,
      caller: NO_ID,
      mayBeAcknowledged: false,
    };
    return commands.map(({ index: commandIndex }, i) =>
      encodeCommand({
        ...header,
        action: QUARANTINE_ACTION[i === 0 ? first : 'retry'],
        failedIndex,
        commandIndex,
      }),
    );
  }

  async release(first: 'retry' | 'discard', key: Uint8Array = DIRECT): Promise<void> {
    for (const command of await this.buildRelease(first, key)) await this.submit(command);
  }

  async readTexts(key: Uint8Array = DIRECT): Promise<string[]> {
    const { store } = await this.waitForLeader(key);
    const rows = await this.cluster.settle(store.reads.readRows(key, ALL_ROWS));
    return rows.map(({ row }) => Buffer.from(new RowView(row).body).toString());
  }

  /** Waits until all running replicas have flushed the same entries, and compares their stored bytes. */
  async assertConverged(): Promise<void> {
    const { present } = this.#engines;
    const isFlushed = ({ shard, log, flushedIndex }: ShardUnit, number: number): boolean =>
      !shard.isStopped &&
      log.leader !== 0 &&
      present.every(({ store }) => store.units[number]?.log.status.last === flushedIndex);
    await this.cluster.until(
      () =>
        present.every(({ store, fatal }) => {
          assert.equal(fatal, undefined);
          return store.units.every(isFlushed);
        }),
      PATIENCE_MS,
    );
    const [first, ...others] = await this.cluster.settle(Promise.all(present.map(readState)));
    for (const other of others) assert.deepEqual(other, first);
    for (const { store } of present) assert.equal(store.peerCounts.differences, 0);
  }

  #inject(
    replica: number,
    machine: { apply(index: number, command: Uint8Array, releaseMs?: number): unknown },
  ): object {
    const apply = machine.apply.bind(machine);
    machine.apply = (index, command, releaseMs) => {
      const result = apply(index, command, releaseMs);
      if (this.faulty.includes(replica) && this.isPoison(command)) throw new RangeError('injected');
      return result;
    };
    return machine;
  }
}

/** Omits the journal and the blocks, whose boundaries depend on when a replica flushed. */
async function readState({ store }: TestNode): Promise<string[]> {
  const state: string[] = [];
  const { length: shards } = store.units;
  for (const shard of store.units.keys())
    for await (const entries of scanEntries(store.options.storage.state, { shard, shards }))
      for (const { key, value } of entries)
        if (key[0] !== PREFIX.journal && key[0] !== PREFIX.block)
          state.push(`${hex(key)} ${hex(value)}`);
  return state;
}
