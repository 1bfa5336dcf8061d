/**
 * The connections to every Cassandra node, with requests that do not wait for a silent node.
 *
 * The session chooses coordinators itself, because the driver applies its timeout per node, keeps choosing a silent
 * node, and does not speculate while it connects or prepares a statement. For that reason, no statement is prepared.
 */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import cassandra from 'cassandra-driver';
import { ParleyError } from '../../core/errors.ts';
import type { CassandraTarget } from './cassandra-url.ts';
import { hedge, untilAborted } from './hedge.ts';
import { decodeKeyFile } from '../../core/decode-text.ts';

/** The deadline for connections, writes and schema changes, which no user waits for. */
const BACKGROUND_MS = 15_000;
const BACKGROUND_HEDGE_MS = 500;
const NODE_QUERY_MS = 3000;
const NODE_RETRY_MS = 50;
const RECONNECT_MS = 1000;
/** How long other nodes are preferred after a slow response. */
const AVOID_MS = 30_000;

interface RequestOptions {
  readonly consistency: 'one' | 'quorum';
  readonly signal?: AbortSignal;
  /** The wait before the request is also sent to another node. */
  readonly hedgeMs?: number;
}

interface SessionHooks {
  /** Runs on each new connection, before any request. */
  readonly prepare: (client: cassandra.Client) => Promise<void>;
  /** Called when a node has joined, stopped or restarted. */
  readonly onNodeChange: () => void;
}

export class CassandraSession {
  readonly #target: CassandraTarget;
  readonly #hooks: SessionHooks;
  readonly #avoidedUntilMs = new WeakMap<cassandra.Host, number>();
  #client: Promise<cassandra.Client> | undefined;
  #isClosed = false;

  constructor(target: CassandraTarget, hooks: SessionHooks) {
    this.#target = target;
    this.#hooks = hooks;
  }

  /** Returns the first row. The statement must be idempotent, because several nodes may run it. */
  async execute(
    query: string,
    values: readonly (Buffer | string)[],
    options: RequestOptions,
  ): Promise<cassandra.types.Row | undefined> {
    const { signal = AbortSignal.timeout(BACKGROUND_MS), hedgeMs = BACKGROUND_HEDGE_MS } = options;
    const consistency = cassandra.types.consistencies[options.consistency];
    try {
      const client = await untilAborted(this.#getClient(), signal);
      const { rows } = await hedge(
        this.#rankCoordinators(client),
        (host) => client.execute(query, [...values], { host, consistency }),
        { delayMs: hedgeMs, signal, onSlow: (host) => this.#avoid(host) },
      );
      return rows?.[0];
    } catch (cause) {
      throw toCassandraError(cause);
    }
  }

  /** Returns the nodes of all data centers, including unavailable nodes. */
  async listNodes(): Promise<readonly cassandra.Host[]> {
    return (await this.#getClient()).hosts.values();
  }

  /** Queries a table that is local to one node. Returns undefined if the node does not respond. */
  async queryNode(host: cassandra.Host, query: string): Promise<cassandra.types.Row[] | undefined> {
    const client = await this.#getClient();
    const signal = AbortSignal.timeout(NODE_QUERY_MS);
    const options = { host, consistency: cassandra.types.consistencies.one };
    const { invalid, unauthorized } = cassandra.types.responseErrorCodes;
    while (host.isUp() && !signal.aborted && !this.#isClosed)
      try {
        return (await untilAborted(client.execute(query, [], options), signal)).rows;
      } catch (cause) {
        if (isResponse(cause) && [invalid, unauthorized].includes(cause.code))
          throw toCassandraError(cause);
        // The node's first connection may still be opening.
        await sleep(NODE_RETRY_MS);
      }
    this.#avoid(host);
    return undefined;
  }

  /** Returns immediately, because closing the connection to a silent node takes several seconds. */
  close(): void {
    this.#isClosed = true;
    this.#disconnect();
  }

  #avoid(host: cassandra.Host): void {
    this.#avoidedUntilMs.set(host, performance.now() + AVOID_MS);
  }

  /** Prefers responsive nodes, then the local data center. */
  #rankCoordinators(client: cassandra.Client): cassandra.Host[] {
    const nowMs = performance.now();
    return client.hosts
      .values()
      .filter((host) => host.isUp())
      .map((host) => ({
        host,
        avoidedMs: Math.max(0, (this.#avoidedUntilMs.get(host) ?? 0) - nowMs),
        distance: (host.datacenter === this.#target.dataCenter ? 0 : 1) + Math.random(),
      }))
      .sort((a, b) => a.avoidedMs - b.avoidedMs || a.distance - b.distance)
      .map(({ host }) => host);
  }

  #getClient(): Promise<cassandra.Client> {
    if (this.#isClosed) return Promise.reject(toCassandraError('the connection is closed'));
    this.#client ??= this.#connect().catch((cause: unknown) => {
      this.#client = undefined;
      throw toCassandraError(cause);
    });
    return this.#client;
  }

  #disconnect(): void {
    if (this.#client !== undefined) shutDown(this.#client);
    this.#client = undefined;
  }

  async #connect(): Promise<cassandra.Client> {
    const { dataCenter } = this.#target;
    const client = await connectToAny(this.#target);
    try {
      const known = new Set(client.hosts.values().map((host) => host.datacenter));
      if (dataCenter !== undefined && !known.has(dataCenter))
        throw toCassandraError(
          `the data center ${dataCenter} does not exist: set dc to ${[...known].join(' or ')}`,
        );
      await this.#hooks.prepare(client);
    } catch (error) {
      await client.shutdown();
      throw error;
    }
    for (const event of ['hostAdd', 'hostUp', 'hostDown'])
      client.on(event, this.#hooks.onNodeChange);
    client.on('hostDown', () => {
      if (client.hosts.values().some((host) => host.isUp())) return;
      // The nodes may return at other addresses, so the next request starts from the URL.
      client.removeAllListeners('hostDown');
      this.#disconnect();
    });
    return client;
  }
}

async function connectToAny(target: CassandraTarget): Promise<cassandra.Client> {
  const attempts: Promise<cassandra.Client>[] = [];
  const connect = async (host: string): Promise<cassandra.Client> => {
    const client = new cassandra.Client(buildClientOptions(target, host));
    const connected = client.connect().then(() => client);
    attempts.push(connected);
    return connected;
  };
  let winner: cassandra.Client | undefined;
  try {
    const signal = AbortSignal.timeout(BACKGROUND_MS);
    winner = await hedge(target.hosts, connect, { delayMs: BACKGROUND_HEDGE_MS, signal });
    return winner;
  } finally {
    for (const attempt of attempts) shutDown(attempt, winner);
  }
}

function shutDown(connecting: Promise<cassandra.Client>, kept?: cassandra.Client): void {
  connecting
    .then((client) => (client === kept ? undefined : client.shutdown()))
    .catch(() => undefined);
}

function buildClientOptions(target: CassandraTarget, host: string): cassandra.DseClientOptions {
  const { credentials, isTls, caFile } = target;
  const { loadBalancing, reconnection } = cassandra.policies;
  const ca = caFile === undefined ? {} : { ca: decodeKeyFile(readFileSync(caFile)) };
  return {
    contactPoints: [host],
    // The driver connects to the nodes that it discovers on this port.
    protocolOptions: { port: Number(host.split(':').at(-1)), maxVersion: 4 },
    ...(credentials && { credentials }),
    // The driver does not verify certificates by default.
    ...(isTls && { sslOptions: { ...ca, rejectUnauthorized: true } }),
    policies: {
      // The policies that know a local data center refuse to query the others, even for their settings.
      loadBalancing: new loadBalancing.RoundRobinPolicy(),
      reconnection: new reconnection.ConstantReconnectionPolicy(RECONNECT_MS),
    },
    // A warmup waits for every node.
    pooling: { warmup: false },
    socketOptions: { readTimeout: BACKGROUND_MS },
    monitorReporting: { enabled: false },
  };
}

function isResponse(error: unknown): error is cassandra.errors.ResponseError {
  return error instanceof cassandra.errors.ResponseError;
}

export function toCassandraError(cause: unknown): ParleyError {
  if (cause instanceof ParleyError) return cause;
  if (cause instanceof AggregateError) {
    const errors: unknown[] = cause.errors;
    return toCassandraError(errors.find(isResponse) ?? errors.at(-1) ?? 'no node is reachable');
  }
  if (cause instanceof Error && cause.name === 'TimeoutError')
    return toCassandraError('no node responded in time');
  const [text] = (cause instanceof Error ? cause.message : String(cause)).split('\n');
  return new ParleyError(
    'BACKEND_UNAVAILABLE',
    `a Cassandra request failed: ${text}`,
    {},
    { cause },
  );
}
