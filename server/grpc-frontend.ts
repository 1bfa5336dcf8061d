/** Runs the gRPC port on the main thread, with its own Link to the store. */
import type { MessagePort } from 'node:worker_threads';
import { setLogger } from '@grpc/grpc-js';
import type { Logger, MetricSample } from '../core/monitoring/observe.ts';
import { BrokerCalls } from '../gateways/grpc/broker-service.ts';
import { DisabledSenders } from '../api/runtime/disabled-senders.ts';
import { GrpcPort } from '../gateways/grpc/grpc-port.ts';
import { watchInternalErrors } from '../gateways/grpc/internal-errors.ts';
import { createServerService } from '../gateways/grpc/server-service.ts';
import { SessionsService } from '../gateways/grpc/sessions-service.ts';
import { createRowReader } from '../gateways/grpc/read-rows.ts';
import { Subscriptions } from '../gateways/grpc/subscribe.ts';
import { createTopicsService } from '../gateways/grpc/topics-service.ts';
import { readUntilCanceled } from '../services/backend/events/cancelable-read.ts';
import type { TopicCalls } from '../services/backend/events/contract.ts';
import { TlsCertificate } from '../gateways/http/tls-certificate.ts';
import { KnownUsers } from '../api/runtime/known-users.ts';
import type { SearchPort, ServerApiPort } from '../api/routines/ports.ts';
import type { Stores } from '../api/store-client/stores.ts';
import type { ConversationFinder } from '../services/indexes/queries/contract.ts';
import type { AuditLog } from '../services/accounts/audit/contract.ts';
import { Admission } from '../api/admission/admission.ts';
import type { CountedRequest } from '../api/admission/application-rate.ts';
import type { TokenLookup } from '../api/admission/service-tokens.ts';
import { RateLimits } from '../api/admission/rate-limits.ts';
import type { BackendGrace } from '../services/backend/server-api/backend-grace.ts';
import type { MediaService } from '../services/media/media.ts';
import type { DeferredAccounts } from './accounts/deferred-accounts.ts';
import { createBrokerAccess, createServerApi } from './server-api.ts';
import { BrokerClient } from '../platform/broker-client/broker-client.ts';
import type { Config } from '../platform/config/config-table.ts';
import { IdentityGateway } from './accounts/identity-port.ts';
import { MainStores, type MainStoresOptions } from '../cluster/links/main-stores.ts';
import type { GetWebhooks } from '../services/backend/server-api/webhook-handlers.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../platform/system/real-time.ts';
import { createSendContext } from '../platform/broker-client/send-context.ts';
import { markTransferable } from '../cluster/links/rpc.ts';
import { startTelemetry } from './monitoring/telemetry.ts';
import type { GatewayCalls } from './threads/gateway-thread.ts';
import type { ApplicationId } from '../core/rules/application.ts';
import type { NameReservations } from '../api/conversations/channel-names.ts';
import { ApplicationWork } from '../api/admission/application-work.ts';
import { toRawIds, toUserIds } from '../api/methods/address.ts';
import { runRoutine } from '../platform/broker-client/routine-runner.ts';
import type { GetPushTester } from '../services/backend/server-api/application-handlers.ts';

interface GrpcFrontendOptions extends MainStoresOptions {
  readonly config: Config;
  readonly accounts: DeferredAccounts;
  readonly backends: BackendGrace;
  readonly audit: AuditLog;
  readonly getWebhooks: GetWebhooks;
  readonly getPush: GetPushTester;
  readonly index: ConversationFinder;
  readonly search: SearchPort;
  readonly channelNames: NameReservations;
  /** Returns undefined until the gateway thread has been created. */
  readonly gateway: () =>
    | Pick<GatewayCalls, 'getState' | 'connectEdge' | 'countApplication'>
    | undefined;
  readonly topics: TopicCalls;
  readonly media: MediaService;
}

export interface GrpcFrontend {
  readonly port: number;
  /** Also used by the main thread to append rows. */
  readonly stores: Stores;
  readonly serverApi: ServerApiPort;
  readonly work: ApplicationWork;
  metrics(): readonly MetricSample[];
  endStreams(): void;
  stop(): Promise<void>;
}

const GRPC_KEEPALIVE_MS = 10_000;

export async function startGrpcFrontend(options: GrpcFrontendOptions): Promise<GrpcFrontend> {
  const { config, log, cluster } = options;
  const { identity } = options.accounts;
  const certificate = loadCertificate(options);
  const stores = new MainStores(options, {
    onRow: (conversation, head) => subscriptions.onPush(conversation, head),
    onResync: (shard) => subscriptions.resync(shard),
    hasSubscribers: (): boolean => subscriptions.count > 0,
  });
  const access = createBrokerAccess({ ...options, stores });
  const work = new ApplicationWork({ limits: config, clock: REAL_CLOCK, timers: REAL_TIMERS });
  const readRows = createRowReader(stores, access, work);
  const subscriptions: Subscriptions = new Subscriptions(stores, readRows);
  const senders = new DisabledSenders({
    findDisabled: async (users) =>
      toRawIds(await identity.findDisabledUsers({ among: toUserIds(users) })),
    listDisabledSince: async (sinceMs) => toRawIds(await identity.findDisabledUsers({ sinceMs })),
    clock: REAL_CLOCK,
    timers: REAL_TIMERS,
  });
  const serverApi = createServerApi({ ...options, stores, work });
  const verifyToken: TokenLookup = (token) => options.backends.verifyServiceToken(token);
  const rates = new RateLimits(config, REAL_CLOCK);
  const countApplication = createApplicationCounter(options);
  const admission = new Admission({
    countApplication,
    verifyToken,
    serverApi,
    rates,
    applicationWork: work,
    clock: REAL_CLOCK,
  });
  const connectEdge = async (port: MessagePort): Promise<void> =>
    options.gateway()?.connectEdge(markTransferable(port)) ?? port.close();
  const sessions = new SessionsService({ connectEdge, admission, timers: REAL_TIMERS });
  const services = {
    broker: new BrokerClient(stores),
    accounts: options.accounts,
    files: options.media,
  };
  const broker = new BrokerCalls({
    countApplication,
    ...{ stores, subscriptions, access, readRows, work },
    users: new KnownUsers(new IdentityGateway(identity, REAL_CLOCK), REAL_TIMERS),
    senders,
    ...(config.outageRefresh === 'on' && {
      withPreloaded: (users, lookUp) => options.backends.checkUsers(toUserIds(users), lookUp),
    }),
    surroundings: createSendContext(config, cluster),
    runRoutine: (routine) => runRoutine(routine, { ...services, identity }),
    admission,
  });
  const server = new GrpcPort({
    services: [broker, sessions, createServerService(admission), serveTopics(options)],
    admission,
    isReady: async () => (await options.gateway()?.getState())?.notReady.length === 0,
    timers: REAL_TIMERS,
    certificate,
    host: config.grpcHost,
    port: config.grpcPort,
    keepaliveMs: GRPC_KEEPALIVE_MS,
  });
  redirectLibraryLog(log);
  stores.start();
  const sendSpans = await startTelemetry('main', log);
  const port = await server.start().catch((thrown: unknown) => {
    stores.stop();
    throw thrown;
  });
  const errors = watchInternalErrors(log);
  broker.start();
  certificate?.start();
  return {
    port,
    stores,
    serverApi,
    work,
    metrics: () => [...broker.metrics(), ...errors.metrics(), ...(certificate?.metrics() ?? [])],
    endStreams: () => server.endStreams(),
    stop: async () => {
      await server.stop();
      errors.stop();
      broker.stop();
      sessions.stop();
      certificate?.stop();
      senders.stop();
      stores.stop();
      await sendSpans();
    },
  };
}

/** The gateway threads keep the counts, so that one limit covers all transports. */
function createApplicationCounter({
  accounts,
  gateway,
}: GrpcFrontendOptions): (
  id: ApplicationId,
  request?: CountedRequest,
) => Promise<void> | undefined {
  return (id, request) =>
    accounts.applications.get(id)?.requestsPerMinute
      ? gateway()?.countApplication(id, request)
      : undefined;
}

/** Returns undefined if the port is plaintext. */
function loadCertificate({ config, log }: GrpcFrontendOptions): TlsCertificate | undefined {
  const {
    grpcTlsCertFile: certFile,
    grpcTlsKeyFile: keyFile,
    grpcTlsClientCaFile: caFile,
  } = config;
  if (certFile === '') return undefined;
  const clients = caFile === '' ? {} : { caFile, caSetting: 'PARLEY_GRPC_TLS_CLIENT_CA_FILE' };
  return new TlsCertificate({ settings: 'PARLEY_GRPC_TLS', certFile, keyFile, ...clients }, log);
}

/** grpc-js writes unstructured lines to stderr. Anything important is also reported as an error. */
function redirectLibraryLog(log: Logger): void {
  const logDebug = (...words: unknown[]): void => log.debug('grpc', { cause: words.join(' ') });
  setLogger({ error: logDebug, info: logDebug, debug: logDebug });
}

function serveTopics({ topics }: GrpcFrontendOptions): ReturnType<typeof createTopicsService> {
  return createTopicsService({
    listTopics: (token) => topics.listTopics(token),
    readTopic: (...args) => readUntilCanceled(topics, ...args),
    commitTopic: (...args) => topics.commitTopic(...args),
    renewTopic: (...args) => topics.renewTopic(...args),
  });
}
