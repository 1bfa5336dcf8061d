/** Runs a list of services on the main thread, and routes calls to them. */
import { setTimeout as sleep } from 'node:timers/promises';
import { ParleyError, wrapError } from '../../core/errors.ts';
import type { MetricSample } from '../../core/monitoring/observe.ts';
import type { DatabaseTarget } from '../database/database-target.ts';
import { Database, type StandbyReader } from '../database/database.ts';
import { migrate } from '../database/migrate.ts';
import { noGatewayError } from './admin-calls.ts';
import type { NodeContext, OwnPool, Service, ServiceDescriptor } from './descriptor.ts';

type List = Readonly<Record<string, ServiceDescriptor>>;
type CallKind = 'gatewayCalls' | 'adminCalls';
type Instances<L extends List> = {
  [N in keyof L]: Awaited<ReturnType<L[N]['load']>> extends new (
    options: never,
  ) => infer I
    ? I
    : never;
};
type Member<T, Name> = Name extends keyof T ? T[Name] : undefined;
type Calls<L extends List, Kind extends CallKind> = {
  readonly [Call in L[keyof L][Kind][number]]: {
    [N in keyof L]: Call extends L[N][Kind][number] ? Member<Instances<L>[N], Call> : never;
  }[keyof L];
};

interface HostContext extends Pick<NodeContext, 'config' | 'log'> {
  /** Undefined if the embedded database is not running. */
  readonly target: DatabaseTarget | undefined;
  readonly standbys?: StandbyReader | undefined;
  readonly hasFeature: (feature: string) => boolean;
}

interface Slot {
  readonly name: string;
  readonly descriptor: ServiceDescriptor;
  Class?: new (options: never) => Service;
  service?: Service | undefined;
  database?: Database | undefined;
}

/* oxlint-disable typescript/no-unsafe-type-assertion -- iterating over the list loses each entry's type */
export class ServiceHost<L extends List> {
  /** A service is undefined unless it runs on this node. */
  readonly running = {} as Partial<Instances<L>>;
  /** Reading a service that is not running throws the error for its callers. */
  readonly services = {} as Instances<L>;
  /** Both sets of calls exist before the services start, and reject until then. */
  readonly gatewayCalls: Calls<L, 'gatewayCalls'>;
  readonly adminCalls: Calls<L, 'adminCalls'>;
  readonly #slots: readonly Slot[];
  #context: HostContext | undefined;
  #isStarted = false;
  #isStopping = false;

  constructor(list: L) {
    this.#slots = Object.entries(list).map(([name, descriptor]) => ({ name, descriptor }));
    for (const slot of this.#slots) {
      Object.defineProperty(this.running, slot.name, { get: () => slot.service });
      Object.defineProperty(this.services, slot.name, { get: () => this.#require(slot) });
    }
    this.gatewayCalls = this.#createCalls('gatewayCalls');
    this.adminCalls = this.#createCalls('adminCalls');
  }

  /** Imports the configured services. Call this before starting them, and again if the settings change in between. */
  async load(config: HostContext['config']): Promise<void> {
    for (const slot of this.#slots) delete slot.Class;
    const slots = this.#slots.filter(({ descriptor }) => descriptor.isConfigured?.(config) ?? true);
    await Promise.all(slots.map(async (slot) => (slot.Class = await slot.descriptor.load())));
  }

  /** Starts the services that must accept calls by the time the gateway is ready. */
  startEarly(context: HostContext): void {
    this.#context = context;
    for (const slot of this.#slots) if (slot.descriptor.startsBeforeGateway) this.#start(slot);
  }

  /** Starts the remaining services in the list's order. */
  start(): void {
    for (const slot of this.#slots) this.#start(slot);
    this.#isStarted = true;
  }

  /** Starts and stops services to match the currently enabled features. */
  async follow(): Promise<void> {
    if (!this.#isStarted || this.#isStopping) return;
    this.start();
    const disabled = this.#slots.filter((slot) => !this.#isEnabled(slot));
    const stopped = disabled.map((slot) => this.#stop(slot));
    for (const slot of disabled) slot.service = undefined;
    for (const service of this.listServices()) service.applySettings?.();
    await Promise.all(stopped);
  }

  readonly listServices: NodeContext['listServices'] = () =>
    this.#slots.flatMap(({ service }) => service ?? []).toReversed();

  metrics(): readonly MetricSample[] {
    return this.listServices().flatMap((service) => service.metrics());
  }

  /** Stops all services concurrently. Never rejects, because the node still has to flush its store. */
  async stop(): Promise<void> {
    if (this.#isStopping) return;
    this.#isStopping = true;
    await Promise.all(this.#slots.map((slot) => this.#stop(slot)));
  }

  #isEnabled({ descriptor: { feature } }: Slot): boolean {
    return feature === undefined || this.#context?.hasFeature(feature) === true;
  }

  #start(slot: Slot): void {
    if (slot.Class === undefined || slot.service !== undefined || !this.#isEnabled(slot)) return;
    const { pool } = slot.descriptor;
    const { target, standbys } = this.#context ?? {};
    slot.database = pool && target && new Database({ ...pool, target, standbys });
    if (pool !== undefined && slot.database === undefined) return;
    const own = slot.database && createOwnPool(slot, slot.database);
    slot.service = new slot.Class({ ...this.#context, ...own } as never);
    slot.service.start?.();
    for (const job of slot.service.jobs ?? []) job.start();
  }

  async #stop({ name, descriptor: { stopMs }, service, database }: Slot): Promise<void> {
    if (service === undefined) return;
    const stopPart = async (part: Pick<Service, 'stop'> | undefined): Promise<void> => {
      try {
        const deadline = stopMs < Infinity ? [sleep(stopMs, undefined, { ref: false })] : [];
        await Promise.race([part?.stop(), ...deadline]);
      } catch (thrown) {
        this.#context?.log.warn('a service failed to stop', {
          service: name,
          cause: String(thrown),
        });
      }
    };
    await Promise.all([...(service.jobs ?? []), service].map(stopPart));
    await stopPart(database);
  }

  #createCalls<Kind extends CallKind>(kind: Kind): Calls<L, Kind> {
    const calls: Record<string, unknown> = {};
    for (const slot of this.#slots)
      for (const call of slot.descriptor[kind])
        calls[call] = async (...args: unknown[]): Promise<unknown> => {
          const service = this.#require(slot, kind === 'adminCalls');
          return (Reflect.get(service, call) as (...all: unknown[]) => unknown).apply(
            service,
            args,
          );
        };
    return calls as Calls<L, Kind>;
  }

  #require({ service, descriptor }: Slot, isAdmin = false): Service {
    if (service !== undefined) return service;
    const { adminMessage, disabledMessage } = descriptor;
    if (isAdmin && adminMessage !== undefined) throw new ParleyError('BAD_FIELD', adminMessage);
    if (isAdmin && disabledMessage === undefined) throw noGatewayError();
    throw this.#isStarted && disabledMessage !== undefined
      ? new ParleyError('FEATURE_DISABLED', disabledMessage)
      : new ParleyError('BACKEND_UNAVAILABLE', 'the server is starting: try again in a moment');
  }
}

function createOwnPool({ name, descriptor: { schema } }: Slot, database: Database): OwnPool {
  let prepared: Promise<unknown> | undefined;
  const prepare = async (): Promise<void> => {
    try {
      await (prepared ??= schema && migrate(database, schema.migrations, undefined, schema.schema));
    } catch (cause) {
      prepared = undefined;
      if (cause instanceof ParleyError) throw cause;
      throw wrapError('BACKEND_UNAVAILABLE', `the ${name} service is unavailable`, cause);
    }
  };
  return { database, prepare };
}
