/**
 * Manages connections to Kafka brokers and tracks partition leaders. The library's producer does not report record
 * positions and its consumer requires a group, so this module uses the library's low-level requests, in versions that
 * Kafka has supported since 2.4.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import {
  Connection,
  parseBroker,
  ProtocolError,
  ResponseError,
  type ConnectionOptions,
} from '@platformatic/kafka';
import { metadataV7 } from '@platformatic/kafka/apis';
import { ParleyError } from '../../core/errors.ts';
import { closedError, configError, unavailableError } from './engine-errors.ts';
import type { Lane } from './log-driver.ts';

export interface KafkaConfig {
  readonly brokers: readonly string[];
  readonly security: Pick<ConnectionOptions, 'tls' | 'sasl'>;
}

export interface Partitions {
  readonly topic: string;
  readonly partitions: readonly number[];
}

export type Partition = metadataV7.MetadataResponsePartition;

/** How long a broker may wait for its replicas. */
export const BROKER_WAIT_MS = 8_000;
const REQUEST_DEADLINE_MS = BROKER_WAIT_MS + 2_000;
const CONNECT_DEADLINE_MS = 5_000;
/** Stop retrying after this long. A graceful leader change is detected well within this limit. */
const ATTEMPTS_MS_MAX = 3_000;
const ATTEMPT_PAUSE_MS = 100;
/** Errors that retrying cannot fix: authentication, authorization and topic constraints. */
const LASTING =
  /AUTHENTICATION|AUTHORIZATION|SASL_MECHANISM|CERT|^UNABLE_TO_|POLICY_VIOLATION|INVALID_(CONFIG|TOPIC)|TOO_LARGE/;

export class KafkaBrokers {
  readonly #config: KafkaConfig;
  readonly #connections = new Map<string, { connection: Connection; ready: Promise<void> }>();
  readonly #topics = new Map<string, readonly Partition[]>();
  #addresses = new Map<number, string>();
  #controller = -1;
  #brokerIndex = 0;
  #isClosed = false;

  constructor(access: KafkaConfig) {
    this.#config = access;
  }

  /** Runs `attempt` until it succeeds or times out. Refreshes the partition leaders after each failure. */
  async retry<T>(attempt: () => Promise<T>, attemptsMsMax: number = ATTEMPTS_MS_MAX): Promise<T> {
    const endMs = performance.now() + attemptsMsMax;
    for (;;) {
      try {
        return await attempt();
      } catch (cause) {
        if (this.#isClosed) throw closedError();
        this.#topics.clear();
        const error = toEngineError(cause);
        if (error.reason !== 'BACKEND_UNAVAILABLE' || performance.now() >= endMs) throw error;
      }
      await sleep(ATTEMPT_PAUSE_MS);
    }
  }

  /** Queries all leaders concurrently, each for its own partitions. Rejects only after every leader has responded or failed. */
  async queryLeaders(
    lane: Lane,
    { topic, partitions }: Partitions,
    query: (connection: Connection, led: readonly Partition[]) => Promise<void>,
  ): Promise<void> {
    const known = this.#topics.get(topic) ?? (await this.describe(lane, topic));
    const wanted = known.filter(({ partitionIndex }) => partitions.includes(partitionIndex));
    if (wanted.length < partitions.length) throw new Error(`${topic} is missing a partition`);
    const requests = [...new Set(wanted.map(({ leaderId }) => leaderId))].map(async (id) => {
      const address = this.#addresses.get(id);
      if (address === undefined) throw new Error(`a partition of ${topic} has no leader`);
      const led = wanted.filter(({ leaderId }) => leaderId === id);
      await query(await this.#connect(lane, address), led);
    });
    for (const outcome of await Promise.allSettled(requests))
      if (outcome.status === 'rejected') throw outcome.reason;
  }

  /** Always bypasses the cache. */
  async describe(lane: Lane, topic: string): Promise<readonly Partition[]> {
    const partitions = (await this.#fetchMetadata(lane, [topic])).topics[0]?.partitions ?? [];
    this.#topics.set(topic, partitions);
    return partitions;
  }

  /** Returns the broker that creates topics, and the number of brokers. */
  async getController(): Promise<{ connection: Connection; brokers: number }> {
    const { brokers } = await this.#fetchMetadata('upkeep', []);
    const address = this.#addresses.get(this.#controller);
    if (address === undefined) throw new Error('no controller is available');
    return { connection: await this.#connect('upkeep', address), brokers: brokers.length };
  }

  close(): void {
    this.#isClosed = true;
    for (const { connection } of this.#connections.values()) destroyConnection(connection);
    this.#connections.clear();
  }

  /** Tries the broker that responded last, and moves on to the next broker after a failure. */
  async #fetchMetadata(lane: Lane, topics: string[]): Promise<metadataV7.MetadataResponse> {
    const all = [...new Set([...this.#config.brokers, ...this.#addresses.values()])];
    const turn = this.#brokerIndex;
    try {
      const connection = await this.#connect(lane, all[turn % all.length] as string);
      const answer = await awaitResponse(metadataV7.api.async(connection, topics, false));
      const formatAddress = (host: string, port: number): string =>
        host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
      this.#addresses = new Map(
        answer.brokers.map(({ nodeId, host, port }) => [nodeId, formatAddress(host, port)]),
      );
      this.#controller = answer.controllerId;
      for (const { errorCode } of answer.topics) checkErrorCode(errorCode);
      return answer;
    } catch (cause) {
      this.#brokerIndex = turn + 1;
      throw cause;
    }
  }

  async #connect(lane: Lane, address: string): Promise<Connection> {
    if (this.#isClosed) throw closedError();
    const key = `${lane} ${address}`;
    let kept = this.#connections.get(key);
    if (kept === undefined || /^(closing|closed|error)$/.test(kept.connection.status)) {
      if (kept !== undefined) destroyConnection(kept.connection);
      const connection = new Connection('parley-log', {
        ...this.#config.security,
        connectTimeout: CONNECT_DEADLINE_MS,
        requestTimeout: REQUEST_DEADLINE_MS,
      });
      // In-flight requests receive the error too.
      connection.on('error', () => undefined);
      const { host, port } = parseBroker(address);
      kept = { connection, ready: Promise.resolve(connection.connect(host, port)) };
      this.#connections.set(key, kept);
    }
    try {
      await kept.ready;
    } catch (cause) {
      destroyConnection(kept.connection);
      if (this.#connections.get(key) === kept) this.#connections.delete(key);
      throw cause;
    }
    return kept.connection;
  }
}

/** The library throws if any partition in a response has an error, but the other partitions' results are still valid. */
export async function awaitResponse<T>(request: Promise<T>): Promise<T> {
  try {
    return await request;
  } catch (cause) {
    if (cause instanceof ResponseError) return cause['response'] as T;
    throw cause;
  }
}

export function checkErrorCode(errorCode: number, words: string | null | undefined = null): void {
  if (errorCode !== 0) throw new ProtocolError(errorCode, words ?? null);
}

/** Skips the graceful close, because a hung broker would block the caller. */
function destroyConnection(connection: Connection): void {
  (connection.socket as Connection['socket'] | undefined)?.destroy(
    new Error('the connection was closed'),
  );
}

/**
 * The library nests errors, and the innermost error is the most informative. The error object is not retained, because
 * it may contain a response.
 */
function toEngineError(thrown: unknown): ParleyError {
  if (thrown instanceof ParleyError) return thrown;
  let [words, isLasting] = ['unknown error', false];
  for (
    let at = thrown;
    at instanceof Error;
    at = at instanceof AggregateError ? at.errors[0] : at.cause
  ) {
    const { apiId, code, serverErrorMessage } = at as unknown as Record<string, unknown>;
    isLasting ||= LASTING.test(String(apiId ?? code));
    words =
      typeof serverErrorMessage === 'string' && serverErrorMessage !== ''
        ? serverErrorMessage
        : at.message;
  }
  const message = `the Kafka log engine is unavailable (${words})`;
  return isLasting ? configError(message) : unavailableError(message);
}
