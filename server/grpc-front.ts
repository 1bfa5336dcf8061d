/** Runs broker.v1 on the main thread, with its own Link to the store. */
import { fileURLToPath } from 'node:url';
import { setLogger } from '@grpc/grpc-js';
import type { MetricSample } from '../core/observe.ts';
import { BrokerServer } from '../gateways/grpc/broker-server.ts';
import { DisabledSenders } from '../gateways/grpc/disabled-senders.ts';
import { Subscriptions } from '../gateways/grpc/subscribe.ts';
import { KnownUsers } from '../gateways/known-users.ts';
import type { MediaPort } from '../gateways/ports.ts';
import { RequestRate } from '../gateways/request-rate.ts';
import type { Stores } from '../gateways/stores.ts';
import { TokenAttempts } from '../gateways/token-attempts.ts';
import type { IdentityService } from '../services/identity/contract.ts';
import { BrokerReader } from './broker-client/broker-reader.ts';
import type { Config } from './config/config-table.ts';
import { IdentityGateway, rawOf, userIdsOf } from './accounts/identity-port.ts';
import { MainStores, type MainStoresParts } from './broker-client/main-stores.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../services/system/real-time.ts';
import { sendingParts } from './broker-client/sending-parts.ts';
import { startTelemetry } from './monitoring/telemetry.ts';

interface GrpcFrontParts extends MainStoresParts {
  readonly config: Config;
  readonly identity: IdentityService;
  readonly media: Pick<MediaPort, 'nameMedia'> | undefined;
}

export interface GrpcFront {
  readonly port: number;
  /** Also used by the main thread to append rows. */
  readonly stores: Stores;
  metrics(): readonly MetricSample[];
  stop(): Promise<void>;
}

const GRPC_KEEPALIVE_MS = 30_000;
const PROTO_DIR = fileURLToPath(new URL('../proto', import.meta.url));

export async function grpcFront(parts: GrpcFrontParts): Promise<GrpcFront> {
  const { config, log, cluster, identity } = parts;
  const stores = new MainStores(parts, {
    row: (conversation, head) => subscriptions.pushed(conversation, head),
    resync: () => subscriptions.resync(),
  });
  const subscriptions: Subscriptions = new Subscriptions(stores);
  const senders = new DisabledSenders({
    disabledAmong: async (users) =>
      rawOf(await identity.disabledUsers({ among: userIdsOf(users) })),
    disabledSince: async (sinceMs) => rawOf(await identity.disabledUsers({ sinceMs })),
    clock: REAL_CLOCK,
    timers: REAL_TIMERS,
  });
  const perMinute = (): number => (config.rateLimits === 'off' ? Infinity : config.requestRate);
  const server = new BrokerServer({
    stores,
    subscriptions,
    users: new KnownUsers(new IdentityGateway(identity, REAL_CLOCK), REAL_TIMERS),
    senders,
    surroundings: sendingParts(config, cluster),
    mustKnowImports: (conversation) => new BrokerReader(stores).mustKnow(conversation),
    media: parts.media,
    scopesOf: async (token) => (await identity.verifyServiceToken(token)).scopes,
    tokens: new TokenAttempts(new RequestRate({ name: 'tokens', perMinute }), REAL_CLOCK),
    host: config.grpcHost,
    port: config.grpcPort,
    keepaliveMs: GRPC_KEEPALIVE_MS,
    protoDir: PROTO_DIR,
  });
  // The library writes unstructured lines to stderr. Anything important in them is also reported as an error.
  const said = (...words: unknown[]): void => log.debug('grpc', { said: words.join(' ') });
  setLogger({ error: said, info: said, debug: said });
  stores.start();
  const sendSpans = await startTelemetry('main', log);
  const port = await server.start().catch((thrown: unknown) => {
    stores.stop();
    throw thrown;
  });
  return {
    port,
    stores,
    metrics: () => server.metrics(),
    stop: async () => {
      await server.stop();
      senders.stop();
      stores.stop();
      await sendSpans();
    },
  };
}
