/** A push worker on its own thread. It has its own database connections, and reaches the broker through the main thread. */
import { parentPort, workerData, type MessagePort } from 'node:worker_threads';
import type { Stores } from '../../api/store-client/stores.ts';
import { createRpcClient } from '../../cluster/links/rpc.ts';
import { toParleyError } from '../../core/errors.ts';
import type { MetricSample } from '../../core/monitoring/observe.ts';
import { BrokerClient } from '../../platform/broker-client/broker-client.ts';
import { createSecretWrap } from '../../platform/data-directory/key-wrap.ts';
import type { DatabaseTarget } from '../../platform/database/database-target.ts';
import { Database, type StandbyReader } from '../../platform/database/database.ts';
import { listJobMetrics, listStalls } from '../../platform/jobs/job.ts';
import type { Journal } from '../../platform/journal/contract.ts';
import { REAL_TIMERS } from '../../platform/system/real-time.ts';
import { PUSH_JOB } from '../../services/push/contract.ts';
import { PUSH } from '../../services/push/descriptor.ts';
import { PushRuntime, type PushNode } from '../../services/push/push-runtime.ts';
import { createLogger, type LogLevel } from '../monitoring/log.ts';
import { sampleThreadTime } from '../monitoring/thread-time.ts';

type Query = Parameters<Stores['query']>;

export type PushSignal = 'changed' | 'due' | 'stop';

export interface PushThreadData extends Pick<PushNode, 'settings' | 'worker' | 'isHelper'> {
  readonly name: `push-${number}`;
  readonly port: MessagePort;
  readonly target: DatabaseTarget;
  readonly hasStandbys: boolean;
  readonly secret: Uint8Array;
  readonly shards: number;
  readonly logLevel: LogLevel;
}

export interface PushReport {
  readonly isReady: boolean;
  readonly samples: readonly MetricSample[];
  /** Why a job is failing or hanging now. */
  readonly problem: string | undefined;
  /** The number of failed attempts so far. */
  readonly failures: number;
}

export interface HostCalls extends StandbyReader, Pick<PushNode, 'getNames' | 'getCredentials'> {
  /** Also returns the shard count, which must change before any response that depends on a split. */
  query(header: Query[0], request: Uint8Array): Promise<readonly [Parameters<Query[2]>[0], number]>;
  /** Returns the node's state, for a worker that holds no shard and therefore sends no query. */
  report(report: PushReport): Promise<{ readonly shards: number; readonly isCutOff: boolean }>;
}

const REPORT_MS = 1_000;
/** The same as the main thread's limit on broker queries. A recount queries every shard for each of many users at once. */
const PENDING_MAX = 65_536;

const data = workerData as PushThreadData;
const host = createRpcClient<HostCalls & PushNode['ids'] & PushNode['live']>(data.port, {
  pendingMax: PENDING_MAX,
});
const log = createLogger(data.logLevel, data.name);
let { shards } = data;
let isCutOff = false;
let onChanged: (() => void) | undefined;

const stores: Pick<Stores, 'query'> & Pick<Journal, 'listen'> = {
  query: (header, request, done) =>
    void host.query(header, new Uint8Array(request)).then(
      ([response, count]) => {
        shards = Math.max(shards, count);
        done(response);
      },
      (thrown: unknown) => done(toParleyError(thrown)),
    ),
  listen: (listener) => {
    onChanged = listener;
    return () => (onChanged = undefined);
  },
};

const runtime = new PushRuntime(
  {
    ...data,
    log,
    keyWrap: createSecretWrap(data.secret),
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- a worker only queries and listens
    broker: new BrokerClient(stores as Stores),
    shards: () => shards,
    isCutOff: () => isCutOff,
    ids: host,
    live: host,
    getNames: host.getNames,
    getCredentials: host.getCredentials,
    // The main thread runs the probe, and sends the `due` signal.
    whenDue: () => ({ cancel: () => undefined }),
  },
  new Database({
    ...PUSH.pool,
    target: data.target,
    standbys: data.hasStandbys ? host : undefined,
  }),
);

async function sendReport(): Promise<void> {
  const node = await host.report({
    isReady: runtime.sender !== undefined,
    samples: [...runtime.metrics(), ...sampleThreadTime(data.name)],
    problem: listStalls(0).get(PUSH_JOB.name),
    failures: listJobMetrics().find(({ kind }) => kind === 'counter')?.value ?? 0,
  });
  shards = Math.max(shards, node.shards);
  isCutOff = node.isCutOff;
}

parentPort?.on('message', (signal: PushSignal) => {
  if (signal === 'changed') onChanged?.();
  else if (signal === 'due') runtime.expectDue();
  // In a worker, `process.exit` ends only the thread.
  else void runtime.stop().finally(() => process.exit(0));
});
// The next report replaces one that timed out.
REAL_TIMERS.every(REPORT_MS, () => void sendReport().catch(() => undefined));
runtime.start();
log.info('a push thread started');
