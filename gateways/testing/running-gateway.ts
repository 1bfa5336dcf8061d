/** Test helper: a gateway backed by the in-memory store and a minimal account service. */
import type { Clock } from '../../core/clock.ts';
import { NOOP_LOGGER, type Logger } from '../../core/monitoring/observe.ts';
import { ClientAddresses } from '../../core/client-addresses.ts';
import { Gateway } from '../live/gateway.ts';
import { FEATURES } from '../../api/methods/features.ts';
import { Origins } from '../http/origins.ts';
import type { MessageModerator } from '../../api/routines/ports.ts';
import { type ConnectionLimits } from '../../api/validation/limits.ts';
import { DEFAULT_LIMITS } from './default-limits.ts';
import { REAL_CLOCK, REAL_RANDOM, REAL_TIMERS } from '../../platform/system/real-time.ts';
import { MEMORY_STORE, STORE_SHARDS } from './memory-store.ts';
import { TestBroker } from './test-broker.ts';
import { MATCH_ALL_INDEX } from './match-all-index.ts';
import { FakeIdentity } from './fake-identity.ts';
import { FakeMedia } from './fake-media.ts';

export interface RunningGateway {
  readonly gateway: Gateway;
  readonly broker: TestBroker;
  readonly identity: FakeIdentity;
  readonly media: FakeMedia;
  readonly origins: Origins;
  /** Trusts 127.0.0.1 as a proxy, so that tests can choose their client address. */
  readonly addresses: ClientAddresses;
}

export const ALLOWED_ORIGIN = 'https://app.example.org';

export function runGateway(
  limits: Partial<ConnectionLimits> = {},
  clock: Clock = REAL_CLOCK,
  log: Logger = NOOP_LOGGER,
): RunningGateway {
  return runGatewayNode(1, new FakeIdentity(), { limits, clock, log });
}

/** Runs one of several gateways that share a store. */
export function runGatewayNode(
  node: number,
  identity: FakeIdentity,
  {
    limits = {},
    clock = REAL_CLOCK,
    log = NOOP_LOGGER,
    features = FEATURES.filter((name) => name !== 'presence'),
    moderator,
  }: {
    readonly limits?: Partial<ConnectionLimits>;
    readonly clock?: Clock;
    readonly log?: Logger;
    readonly features?: readonly string[];
    readonly moderator?: MessageModerator;
  } = {},
): RunningGateway {
  const broker = new TestBroker();
  const origins = new Origins({ allowed: [ALLOWED_ORIGIN], httpPort: () => 8080, log });
  const media = new FakeMedia();
  const gateway = new Gateway({
    connectStores: [() => broker.connect()],
    identity,
    media,
    moderator: moderator && { ...moderator, appliesTo: () => true },
    search: MATCH_ALL_INDEX,
    verifier: identity,
    clock,
    timers: REAL_TIMERS,
    random: REAL_RANDOM,
    log,
    epoch: MEMORY_STORE.options.settings.epoch,
    shardCount: STORE_SHARDS,
    hashKey: MEMORY_STORE.options.settings.hashKey,
    limits: { ...DEFAULT_LIMITS, ...limits },
    featureLevel: 1,
    features,
    origins,
    place: { node, gateway: 0 },
  });
  gateway.start();
  const addresses = new ClientAddresses(['127.0.0.1']);
  return { gateway, broker, identity, media, origins, addresses };
}
