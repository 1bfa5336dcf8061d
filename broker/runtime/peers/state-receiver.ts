/**
 * Receives one shard's state from its leader and replaces the local copy. The stored data is unusable from the time the
 * first key is deleted until the last key is received. A durable marker is set during that time, and a replica that has
 * the marker does not vote or campaign. Once the transfer is complete, the store restarts with the new state.
 */
import type { StateStore } from '../../../storage-engine/contract.ts';
import { shardKey } from '../../../storage-engine/keys.ts';
import { getMembers } from '../../consensus/configuration.ts';
import { ERASED_MARKER } from '../flush/compaction.ts';
import {
  SHARD_PART,
  decodeApplied,
  encodeReplaced,
  type ReplacedMeta,
} from '../flush/shard-meta.ts';
import { scanRanges, type ShardPartition } from './shard-content.ts';
import { decodeEntries } from './state-parts.ts';

export interface StateReceiverOptions extends ShardPartition {
  readonly state: StateStore;
  /** Called when all parts up to and including this one are written. */
  readonly onWritten: (through: number) => void;
}

export class StateReceiver {
  readonly #options: StateReceiverOptions;
  #expected = 1;
  #work: Promise<void> = Promise.resolve();

  constructor(options: StateReceiverOptions) {
    this.#options = options;
  }

  /** Drops the stored state. `applied` lists the members that have the state. */
  begin(applied: Uint8Array): Promise<void> {
    return this.#enqueue(async () => {
      const { state, shard } = this.#options;
      await this.#writeMeta(applied, false);
      const batch = state.newBatch();
      // Older files still contain the messages being dropped here, some of which other replicas have since erased.
      batch.put(shardKey(shard, SHARD_PART.erased), ERASED_MARKER);
      for (const part of [SHARD_PART.applied, SHARD_PART.couriers, SHARD_PART.epochStart])
        batch.del(shardKey(shard, part));
      await batch.write({ sync: true });
      for await (const { gte, lt } of scanRanges(state, this.#options))
        await state.clearRange(gte, lt);
      this.#options.onWritten(0);
    });
  }

  writePart(number: number, payload: Uint8Array): Promise<void> {
    const entries = decodeEntries(payload);
    return this.#enqueue(async () => {
      this.#advancePart(number);
      const batch = this.#options.state.newBatch();
      for (const { key, value } of entries) batch.put(key, value);
      // Every part must be durable before the completion marker is written, because an unsynced write can be lost even
      // if later writes survive.
      await batch.write({ sync: true });
      this.#options.onWritten(number);
    });
  }

  /** Completes the transfer. `applied` is written last and synced. */
  end(last: number, applied: Uint8Array): Promise<void> {
    return this.#enqueue(async () => {
      this.#advancePart(last + 1);
      await this.#writeMeta(applied, true);
      this.#options.onWritten(last + 1);
    });
  }

  async #writeMeta(applied: Uint8Array, isWhole: boolean): Promise<void> {
    const { state, shard } = this.#options;
    const { index, configuration } = decodeApplied(applied).at;
    const meta: ReplacedMeta = { index: isWhole ? index : 0, members: getMembers(configuration) };
    const batch = state.newBatch();
    if (isWhole) batch.put(shardKey(shard, SHARD_PART.applied), applied);
    batch.put(shardKey(shard, SHARD_PART.replaced), encodeReplaced(meta));
    await batch.write({ sync: true });
  }

  #advancePart(number: number): void {
    if (number !== this.#expected)
      throw new RangeError(`received part ${number}, expected ${this.#expected}`);
    this.#expected++;
  }

  /** Runs work sequentially and stops after the first failure. */
  #enqueue(work: () => Promise<void>): Promise<void> {
    this.#work = this.#work.then(work);
    return this.#work;
  }
}
