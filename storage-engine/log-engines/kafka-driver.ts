/**
 * Stores the shards' logs in Kafka. The topic `<prefix>.log` has one partition per shard, and a record's position is
 * its offset + 1. The first record of `<prefix>.log-owner` identifies the owner of the logs. Writes wait for all
 * in-sync replicas, and brokers expose only records that those replicas have.
 */
import { ProduceAcks } from '@platformatic/kafka';
import { deleteRecordsV1, fetchV11, listOffsetsV4, produceV7 } from '@platformatic/kafka/apis';
import type { Durability, LogBounds, ShardRecord, StoredRecord } from './contract.ts';
import { assertSameLogs, configError, type LogIdentity } from './engine-errors.ts';
import {
  awaitResponse,
  BROKER_WAIT_MS,
  checkErrorCode,
  KafkaBrokers,
  type KafkaConfig,
} from './kafka-brokers.ts';
import {
  addPartitions,
  assessKafkaDurability,
  BATCH_BYTES_MAX,
  ensureTopic,
  fetchTopicSettings,
} from './kafka-topics.ts';
import type { Lane, LogDriver, ReadCursor, ReadResult } from './log-driver.ts';

const LOGS_FORMAT = 1;
/** New topics take a while to elect leaders. */
const OPEN_MS_MAX = 15_000;
/** Upper bounds on Kafka's per-batch and per-record overhead. */
const OVERHEAD_BYTES = { batch: 128, record: 32 } as const;
const READ_BYTES = { all: 16 * 1024 * 1024, partition: 2 * 1024 * 1024 } as const;
const OFFSET_OUT_OF_RANGE = 1;
/** The protocol's special values for the two ends of a partition. */
const ENDS = { first: -2n, next: -1n } as const;

export class KafkaDriver implements LogDriver {
  readonly #brokers: KafkaBrokers;
  readonly #topic: string;
  #shards: readonly number[] = [];
  #reads = 0;

  constructor(target: KafkaConfig & { readonly prefix: string }) {
    this.#brokers = new KafkaBrokers(target);
    this.#topic = `${target.prefix}.log`;
  }

  async open(wanted: LogIdentity): Promise<Durability> {
    const [brokers, topic] = [this.#brokers, this.#topic];
    const where = `the topic ${topic}`;
    return brokers.retry(async () => {
      const found = await this.#claimOwnership(wanted);
      assertSameLogs(where, { found, wanted });
      await ensureTopic(brokers, topic, wanted.shards);
      if (found.shards < wanted.shards) await addPartitions(brokers, topic, wanted.shards);
      const partitions = await brokers.describe('upkeep', topic);
      if (partitions.length < wanted.shards)
        throw configError(
          `${where} has ${partitions.length} partitions, but needs one for each of the ${wanted.shards} shards`,
        );
      this.#shards = Array.from({ length: wanted.shards }, (_, shard) => shard);
      await this.#listOffsets('upkeep', this.#shards, ENDS.next);
      const replicas = Math.min(...partitions.map(({ replicaNodes }) => replicaNodes.length));
      return assessKafkaDurability({
        topic,
        replicas,
        settings: await fetchTopicSettings(brokers, topic),
      });
    }, OPEN_MS_MAX);
  }

  async write(records: readonly ShardRecord[]): Promise<readonly number[]> {
    const positions = new Array<number>(records.length);
    const waiting = new Map<number, (ShardRecord & { at: number })[]>();
    for (const [at, record] of records.entries()) {
      const ofShard = waiting.get(record.shard) ?? [];
      ofShard.push({ ...record, at });
      waiting.set(record.shard, ofShard);
    }
    while (waiting.size > 0)
      await this.#brokers.retry(() => {
        const batches = new Map([...waiting].map(([shard, all]) => [shard, takeFirstBatch(all)]));
        return this.#produce(this.#topic, batches, (shard, firstPosition) => {
          const left = waiting.get(shard) ?? [];
          for (const [nth, { at }] of left.splice(0, batches.get(shard)?.length).entries())
            positions[at] = firstPosition + nth;
          if (left.length === 0) waiting.delete(shard);
        });
      });
    return positions;
  }

  read(from: readonly ReadCursor[]): Promise<ReadResult> {
    // When a response is full, the partitions listed first are served first, so rotate the order.
    const first = this.#reads++ % from.length;
    const turned = [...from.slice(first), ...from.slice(0, first)];
    return this.#brokers.retry(async () => {
      const { records, outside } = await this.#fetch('read', this.#topic, turned);
      if (outside.length === 0) return { records, trimmed: [] };
      const firsts = await this.#listOffsets('read', outside, ENDS.first);
      const behind = from.filter(({ shard, after }) => after < (firsts.get(shard) ?? 0));
      return { records, trimmed: behind.map(({ shard }) => shard) };
    });
  }

  bounds(): Promise<readonly LogBounds[]> {
    return this.#brokers.retry(async () => {
      // A leader that does not yet know it has been deposed would report a stale end offset.
      await this.#brokers.describe('bounds', this.#topic);
      const firsts = await this.#listOffsets('bounds', this.#shards, ENDS.first);
      const nexts = await this.#listOffsets('bounds', this.#shards, ENDS.next);
      return this.#shards.map((shard) => ({
        first: (firsts.get(shard) as number) + 1,
        last: nexts.get(shard) as number,
      }));
    });
  }

  trim(shard: number, through: number): Promise<void> {
    const topic = this.#topic;
    return this.#brokers.retry(async () => {
      const last = (await this.#listOffsets('upkeep', [shard], ENDS.next)).get(shard) as number;
      const partitions = [{ partitionIndex: shard, offset: BigInt(Math.min(through, last)) }];
      await this.#brokers.queryLeaders('upkeep', { topic, partitions: [shard] }, async (leader) => {
        await deleteRecordsV1.api.async(leader, [{ name: topic, partitions }], BROKER_WAIT_MS);
      });
    });
  }

  close(): Promise<void> {
    this.#brokers.close();
    return Promise.resolve();
  }

  /** If several clusters start at once, the one whose record comes first is the owner. */
  async #claimOwnership({ cluster, shards }: LogIdentity): Promise<LogIdentity> {
    const topic = `${this.#topic}-owner`;
    await ensureTopic(this.#brokers, topic, 1);
    const read = (): Promise<FetchResult> => this.#fetch('upkeep', topic, [{ shard: 0, after: 0 }]);
    let found = await read();
    if (found.records.length === 0 && found.outside.length === 0) {
      const bytes = Buffer.from(`parley-logs ${LOGS_FORMAT} ${shards} ${cluster}`);
      await this.#produce(topic, new Map([[0, [{ shard: 0, bytes }]]]), () => undefined);
      found = await read();
    }
    if (found.outside.length > 0)
      throw configError(
        `the topic ${topic} has lost its first record: delete the topic, and the next start recreates it with retention.ms=-1`,
      );
    const text = new TextDecoder().decode(found.records[0]?.bytes);
    const [, format, count, owner = ''] = /^parley-logs (\d+) (\d+) (.*)$/s.exec(text) ?? [];
    if (Number(format) !== LOGS_FORMAT)
      throw configError(
        `the topic ${topic} describes no logs that this version of Parley can read`,
      );
    return { cluster: owner, shards: Number(count) };
  }

  /** Calls `stored` for each batch that was durably written, even if other batches fail. */
  #produce(
    topic: string,
    batches: ReadonlyMap<number, readonly ShardRecord[]>,
    stored: (shard: number, firstPosition: number) => void,
  ): Promise<void> {
    const partitions = [...batches.keys()];
    return this.#brokers.queryLeaders('write', { topic, partitions }, async (leader, led) => {
      const messages = led
        .flatMap(({ partitionIndex }) => batches.get(partitionIndex) ?? [])
        .map(({ shard, bytes }) => ({
          ...{ topic, partition: shard },
          value: Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length),
        }));
      const answer = await awaitResponse(
        produceV7.api.async(leader, ProduceAcks.ALL, BROKER_WAIT_MS, messages, {}),
      );
      const each =
        typeof answer === 'boolean'
          ? []
          : answer.responses.flatMap((one) => one.partitionResponses);
      for (const { index, errorCode, baseOffset } of each)
        if (errorCode === 0) stored(index, Number(baseOffset) + 1);
      for (const { errorCode } of each) checkErrorCode(errorCode);
      if (each.length !== led.length) throw new Error('the response is missing a partition');
    });
  }

  async #fetch(lane: Lane, topic: string, from: readonly ReadCursor[]): Promise<FetchResult> {
    const afters = new Map(from.map(({ shard, after }) => [shard, after]));
    const found: FetchResult = { records: [], outside: [] };
    await this.#brokers.queryLeaders(
      lane,
      { topic, partitions: [...afters.keys()] },
      async (leader, led) => {
        const partitions = led.map(({ partitionIndex, leaderEpoch }) => ({
          ...{ partition: partitionIndex, currentLeaderEpoch: leaderEpoch, lastFetchedEpoch: -1 },
          fetchOffset: BigInt(afters.get(partitionIndex) as number),
          partitionMaxBytes: READ_BYTES.partition,
        }));
        // No waiting, no transactions and no fetch session.
        const answer = await awaitResponse(
          fetchV11.api.async(
            leader,
            0,
            0,
            READ_BYTES.all,
            0,
            0,
            -1,
            [{ topicId: topic, partitions }],
            [],
            '',
          ),
        );
        checkErrorCode(answer.errorCode);
        for (const partition of answer.responses.flatMap((one) => one.partitions))
          collectRecords(found, partition, afters.get(partition.partitionIndex) as number);
      },
    );
    return found;
  }

  /** Returns the offset for each shard. */
  async #listOffsets(
    lane: Lane,
    shards: readonly number[],
    timestamp: bigint,
  ): Promise<Map<number, number>> {
    const [topic, ends] = [this.#topic, new Map<number, number>()];
    await this.#brokers.queryLeaders(lane, { topic, partitions: shards }, async (leader, led) => {
      const partitions = led.map(({ partitionIndex, leaderEpoch }) => ({
        ...{ partitionIndex, currentLeaderEpoch: leaderEpoch, timestamp },
      }));
      const answer = await listOffsetsV4.api.async(leader, -1, 0, [{ name: topic, partitions }]);
      for (const { partitionIndex, offset } of answer.topics.flatMap((one) => one.partitions))
        ends.set(partitionIndex, Number(offset));
    });
    return ends;
  }
}

interface FetchResult {
  readonly records: StoredRecord[];
  /** Partitions for which the requested offset was out of range. */
  readonly outside: number[];
}

/** Brokers send whole batches, which may start before the requested offset. */
function collectRecords(
  found: FetchResult,
  partition: fetchV11.FetchResponsePartition,
  after: number,
): void {
  const shard = partition.partitionIndex;
  if (partition.errorCode === OFFSET_OUT_OF_RANGE) return void found.outside.push(shard);
  checkErrorCode(partition.errorCode);
  for (const { firstOffset, records } of partition.records ?? [])
    for (const { offsetDelta, value } of records) {
      const position = Number(firstOffset) + offsetDelta + 1;
      if (position > after)
        found.records.push({ shard, position, bytes: value ?? Buffer.alloc(0) });
    }
}

function takeFirstBatch(records: readonly ShardRecord[]): readonly ShardRecord[] {
  let bytes: number = OVERHEAD_BYTES.batch;
  const beyond = records.findIndex(
    (record) => (bytes += record.bytes.length + OVERHEAD_BYTES.record) > BATCH_BYTES_MAX,
  );
  return records.slice(0, beyond < 0 ? records.length : beyond);
}
