/**
 * Counters stored in Redis and shared by all nodes. Each counter's key is a keyed hash, so it does not reveal users or
 * addresses, and several clusters can share one Redis. Keys are grouped by hash tag, so that one script can update many
 * keys and a Redis Cluster can spread the groups across its nodes.
 */
import { createHmac } from 'node:crypto';
import type { Timer, Timers } from '../../core/clock.ts';
import type { Diagnosis } from '../../core/monitoring/diagnosis.ts';
import {
  gauge,
  type Logger,
  type Metered,
  type MetricSample,
} from '../../core/monitoring/observe.ts';
import type { SharedCounts, SharedTotal } from '../../api/routines/ports.ts';
import type { openRedis, RedisConnection } from './redis-connection.ts';
import { diagnoseRedisError } from './redis-errors.ts';

interface RedisCountsOptions {
  /** Tried in order. */
  readonly urls: readonly string[];
  /** This key is unique to the cluster and shared by all of its nodes. */
  readonly hashKey: Uint8Array;
  readonly timers: Timers;
  readonly log: Logger;
}

type Counts = Parameters<SharedCounts['add']>[0];

const RETRY_MS = 1000;
const HASH_CHARS = 24;
/** The hash tags of the groups. A key's tag is the first digit of its name. */
const TAGS = Array.from({ length: 16 }, (_, digit) => digit.toString(16));

/** A new counter expires at the end of the caller's one-minute window, so the first node to report determines the window. */
const ADD = `
local totals = {}
for i, key in ipairs(KEYS) do
  local count = redis.call('INCRBY', key, ARGV[2 * i - 1])
  local rest = redis.call('PTTL', key)
  if rest < 0 then
    rest = tonumber(ARGV[2 * i])
    redis.call('PEXPIRE', key, rest)
  end
  totals[2 * i - 1] = count
  totals[2 * i] = rest
end
return totals`;

export class RedisCounts implements SharedCounts, Metered {
  readonly #options: RedisCountsOptions;
  #open: typeof openRedis | undefined;
  #connection: RedisConnection | undefined;
  #retry: Timer | undefined;
  #attempts = 0;
  #isStopped = false;
  #wasUnavailable = false;

  constructor(options: RedisCountsOptions) {
    this.#options = options;
  }

  /** Resolves once the first connection attempt has started. */
  async start(): Promise<void> {
    // The library uses 25 MB and takes a second to load, so it is loaded only when needed.
    ({ openRedis: this.#open } = await import('./redis-connection.ts'));
    this.#connect();
  }

  #connect(): void {
    const { urls } = this.#options;
    const url = urls[this.#attempts++ % urls.length] ?? '';
    let failure: unknown;
    const broken = (error: unknown): void => {
      failure = error;
      if (this.#connection !== undefined) this.#onDisconnect(error);
    };
    const opened = this.#open?.(url, broken).then(testWrite);
    opened?.then(
      (connection) => {
        if (this.#isStopped) return connection.destroy();
        if (failure !== undefined) {
          connection.destroy();
          return this.#onDisconnect(failure);
        }
        this.#connection = connection;
        if (this.#wasUnavailable)
          this.#options.log.info('Redis is available again: rate limits are cluster-wide');
        this.#wasUnavailable = false;
      },
      (error: unknown) => this.#onDisconnect(error),
    );
  }

  stop(): void {
    this.#isStopped = true;
    this.#retry?.cancel();
    this.#connection?.destroy();
    this.#connection = undefined;
  }

  get isUp(): boolean {
    return this.#connection !== undefined;
  }

  metrics(): readonly MetricSample[] {
    const help = '1 = rate limits are cluster-wide; 0 = Redis is unavailable, so they are per node';
    return [gauge('parley_rates_shared', help, this.isUp ? 1 : 0)];
  }

  /** Runs a script for another component that shares this connection. A script failure does not close the connection. */
  async run(script: string, given: Parameters<RedisConnection['eval']>[1]): Promise<void> {
    await this.#connection?.eval(script, given);
  }

  add(counts: Counts, done: (totals: readonly SharedTotal[] | undefined) => void): void {
    this.#add(counts).then(done, (error: unknown) => {
      this.#onDisconnect(error);
      done(undefined);
    });
  }

  async #add(counts: Counts): Promise<readonly SharedTotal[]> {
    const groups = new Map<string, { keys: string[]; arguments: string[]; places: number[] }>();
    for (const [place, { name, count, restMs }] of counts.entries()) {
      const hash = createHmac('sha256', this.#options.hashKey).update(name).digest('hex');
      const tag = hash.slice(0, 1);
      const group = groups.get(tag) ?? { keys: [], arguments: [], places: [] };
      groups.set(tag, group);
      group.keys.push(`parley:rate:{${tag}}:${hash.slice(0, HASH_CHARS)}`);
      group.arguments.push(String(count), String(Math.ceil(restMs)));
      group.places.push(place);
    }
    const totals: SharedTotal[] = Array.from({ length: counts.length });
    const connection = this.#connection;
    if (connection === undefined) throw new TypeError('not connected');
    await Promise.all(
      [...groups.values()].map(async ({ places, ...given }) => {
        const reply = (await connection.eval(ADD, given)) as readonly number[];
        for (const [i, place] of places.entries())
          totals[place] = { count: reply[2 * i] ?? 0, restMs: reply[2 * i + 1] ?? 0 };
      }),
    );
    return totals;
  }

  /** Replaces the connection after any error. */
  #onDisconnect(error: unknown): void {
    if (this.#isStopped) return;
    const connection = this.#connection;
    this.#connection = undefined;
    connection?.destroy();
    if (!this.#wasUnavailable)
      this.#options.log.warn('Redis is unavailable: rate limits apply per node', {
        ...diagnoseRedisError(error),
      });
    this.#wasUnavailable = true;
    this.#retry?.cancel();
    this.#retry = this.#options.timers.after(RETRY_MS, () => this.#connect());
  }
}

/** Connects once and tests a write. Returns undefined on success. */
export async function checkRedis(url: string): Promise<Diagnosis | undefined> {
  const redis = await import('./redis-connection.ts');
  try {
    (await redis.openRedis(url, () => undefined).then(testWrite)).destroy();
    return undefined;
  } catch (error) {
    return diagnoseRedisError(error);
  }
}

/**
 * Tests writes by adding zero to a counter in each group. Redis can be reachable but still reject writes, for example
 * if it is full, is a replica, or is a cluster with a missing node.
 */
async function testWrite(connection: RedisConnection): Promise<RedisConnection> {
  const tries = TAGS.map((tag) =>
    connection.eval(ADD, { keys: [`parley:rate:{${tag}}:try`], arguments: ['0', '1'] }),
  );
  try {
    await Promise.all(tries);
    return connection;
  } catch (error) {
    connection.destroy();
    throw error;
  }
}
