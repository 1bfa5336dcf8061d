/** Creates the log topics and derives durability guarantees from their settings. */
import { createPartitionsV1, createTopicsV4, describeConfigsV2 } from '@platformatic/kafka/apis';
import { RECORD_BYTES_MAX, type Durability } from './contract.ts';
import { configError } from './engine-errors.ts';
import {
  awaitResponse,
  BROKER_WAIT_MS,
  checkErrorCode,
  type KafkaBrokers,
} from './kafka-brokers.ts';

/** The maximum amount of data that one request sends to one partition. A broker accepts or rejects the batch as a whole. */
export const BATCH_BYTES_MAX: number = RECORD_BYTES_MAX + 1024;
const REPLICAS = 3;
const CODES = {
  unknownTopic: 3,
  notAuthorized: 29,
  topicExists: 36,
  invalidPartitions: 37,
} as const;
const TOPIC_RESOURCE = 2;
const SETTINGS = {
  // Records are removed only when Parley trims them, never automatically.
  'cleanup.policy': 'delete',
  'retention.ms': '-1',
  'retention.bytes': '-1',
  // Trimmed records are only removed from disk when their entire segment is deleted.
  'segment.bytes': String(128 * 1024 * 1024),
  'segment.ms': String(6 * 3_600_000),
  'unclean.leader.election.enable': 'false',
  'flush.messages': '1',
} as const;

export interface TopicInfo {
  readonly topic: string;
  /** The lowest replica count of any partition. */
  readonly replicas: number;
  readonly settings: ReadonlyMap<string, string | null>;
}

/** If an operator has already created the topic, it is left unchanged, and permission to create topics is not required. */
export async function ensureTopic(
  brokers: KafkaBrokers,
  name: string,
  partitions: number,
): Promise<void> {
  try {
    await brokers.describe('upkeep', name);
    return;
  } catch (cause) {
    if (!(cause instanceof Error && 'apiCode' in cause && cause.apiCode === CODES.unknownTopic))
      throw cause;
  }
  const controller = await brokers.getController();
  const replicationFactor = Math.min(REPLICAS, controller.brokers);
  const settings = { ...SETTINGS, 'min.insync.replicas': String(Math.min(2, replicationFactor)) };
  const configs = Object.entries(settings).map(([key, value]) => ({ name: key, value }));
  const topic = { name, numPartitions: partitions, replicationFactor, assignments: [], configs };
  const answer = await awaitResponse(
    createTopicsV4.api.async(controller.connection, [topic], BROKER_WAIT_MS, false),
  );
  for (const { errorCode, errorMessage } of answer.topics)
    if (errorCode !== CODES.topicExists) checkErrorCode(errorCode, errorMessage);
}

/** Extends a topic after a shard split. Throws a retriable error until the brokers report the new partitions. */
export async function addPartitions(
  brokers: KafkaBrokers,
  name: string,
  count: number,
): Promise<void> {
  if ((await brokers.describe('upkeep', name)).length >= count) return;
  const { connection } = await brokers.getController();
  const { results } = await awaitResponse(
    createPartitionsV1.api.async(
      connection,
      [{ name, count, assignments: null }],
      BROKER_WAIT_MS,
      false,
    ),
  );
  if (results.some(({ errorCode }) => errorCode === CODES.notAuthorized))
    throw configError(
      `the topic ${name} needs ${count} partitions after the shard split, but the Kafka user may not add them: grant the user Alter on the topic, or add the partitions yourself, then run parley log move again. Until then, the logs stay on the nodes`,
    );
  // Another node may have added them first.
  for (const { errorCode, errorMessage } of results)
    if (errorCode !== CODES.invalidPartitions) checkErrorCode(errorCode, errorMessage);
  throw new Error(`the new partitions of ${name} are not ready yet`);
}

export async function fetchTopicSettings(
  brokers: KafkaBrokers,
  topic: string,
): Promise<TopicInfo['settings']> {
  const { connection } = await brokers.getController();
  const { results } = await describeConfigsV2.api.async(connection, [
    { resourceType: TOPIC_RESOURCE, resourceName: topic, configurationKeys: null },
  ]);
  return new Map(results[0]?.configs.map(({ name, value }) => [name, value ?? null]));
}

/** Throws if the topic is unsuitable for the records. */
export function assessKafkaDurability({ topic, replicas, settings }: TopicInfo): Durability {
  if (settings.get('cleanup.policy')?.includes('compact') === true)
    throw configError(`the topic ${topic} is compacted: set cleanup.policy=delete`);
  if (Number(settings.get('max.message.bytes') ?? Infinity) < BATCH_BYTES_MAX)
    throw configError(
      `the topic ${topic} rejects large records: set max.message.bytes=${BATCH_BYTES_MAX} or more`,
    );
  const warnings: string[] = [];
  const warn = (what: string, fix: string): void =>
    void warnings.push(`the topic ${topic} ${what} loses acknowledged messages: ${fix}`);
  // `write.caching` exists only in Redpanda. Unless it is enabled, Redpanda acknowledges a write once a majority of
  // replicas have synced it.
  const caching = settings.get('write.caching') ?? undefined;
  const flush = settings.get('flush.messages') ?? undefined;
  const inSync =
    caching === undefined ? settings.get('min.insync.replicas') : Math.floor(replicas / 2) + 1;
  const isKnown = inSync !== undefined && inSync !== null && (caching ?? flush) !== undefined;
  const copies = Math.min(replicas, Number(inSync ?? replicas));
  const isSynced = caching === undefined ? flush === '1' : caching !== 'true';
  if (caching === 'true')
    warn('has write caching on, so a power failure on its brokers', 'set write.caching=false');
  else if (!isSynced && flush !== undefined)
    warn(
      'is not synced by Apache Kafka before it acknowledges, so a power failure on its brokers',
      'set flush.messages=1',
    );
  if (replicas < 2)
    warn(
      'has one replica, so the loss of that disk',
      `use ${REPLICAS} replicas on separate brokers`,
    );
  else if (copies < 2)
    warn('may acknowledge with one copy, so the loss of that broker', 'set min.insync.replicas=2');
  if (settings.get('unclean.leader.election.enable') === 'true')
    warn(
      'may elect an out-of-sync replica, so an election',
      'set unclean.leader.election.enable=false',
    );
  for (const name of ['retention.ms', 'retention.bytes'])
    if (Number(settings.get(name) ?? -1) >= 0)
      warn('drops records that may not be in a snapshot yet, so a lagging node', `set ${name}=-1`);
  if (!isKnown)
    return { promise: 'acknowledged by brokers that do not report their durability', warnings };
  const where = copies < 2 ? '1 broker' : `${copies} brokers or more`;
  return { promise: `${isSynced ? 'synced on' : 'in the memory of'} ${where}`, warnings };
}
