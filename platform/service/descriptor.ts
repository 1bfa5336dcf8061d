/** The declarations, dependencies and interface of a service (docs/decisions/0119-service-descriptors.md). */
import type { Stores } from '../../api/store-client/stores.ts';
import type { ApplicationId } from '../../core/rules/application.ts';
import type { Clock, Timers } from '../../core/clock.ts';
import type { UserId } from '../../core/ids.ts';
import type { Logger, Metered } from '../../core/monitoring/observe.ts';
import type { BrokerClient } from '../broker-client/broker-client.ts';
import type { Config } from '../config/config-table.ts';
import type { Cluster } from '../data-directory/cluster.ts';
import type { ComponentSchema } from '../database/account-tables.ts';
import type { Database, DatabaseOptions } from '../database/database.ts';
import type { WorkProbe } from '../database/work-probe.ts';
import type { Job, JobKind } from '../jobs/job.ts';
import type { AdminHandlers } from './admin-calls.ts';
import type { TableDeclaration } from './tables.ts';
import type { DeclaredTables } from './table-rules.ts';

/** The stored state and background work of a service, or of a component that the node starts itself. */
export interface Declaration {
  /** The schema that it owns. */
  readonly schema: ComponentSchema | undefined;
  /** By SQL name, in which `_N` stands for a generation number. */
  readonly tables: Readonly<Record<string, TableDeclaration>>;
  readonly jobs: readonly JobKind[];
}

interface Lifecycle extends Declaration {
  /** The methods that gateways can call. */
  readonly gatewayCalls: readonly string[];
  readonly adminCalls: readonly (keyof AdminHandlers)[];
  /** How long shutdown waits for the service, and then for its pool. Infinity leaves only the node's deadline. */
  readonly stopMs: number;
  /** Checked at startup. By default, a service runs on every gateway and worker node. */
  readonly isConfigured?: (config: Config) => boolean;
  /** The service starts and stops when an operator switches this feature. */
  readonly feature?: Config['featuresOff'][number];
  readonly startsBeforeGateway?: true;
  /** The error message for calls on a node that does not run the service. */
  readonly disabledMessage?: string;
  /** Replaces `disabledMessage` in admin calls, which can also run without a server. */
  readonly adminMessage?: string;
}

/** `load` imports the class lazily, because commands read descriptors without running services. */
export type ServiceDescriptor<Context = never> = Lifecycle &
  (
    | { readonly pool: undefined; readonly load: Loader<Context> }
    | { readonly pool: Omit<DatabaseOptions, 'target'>; readonly load: Loader<Context & OwnPool> }
  );

type Loader<Options> = () => Promise<new (options: Options) => Service>;

export interface Service extends Metered {
  /** The host starts and stops these jobs. */
  readonly jobs?: readonly Job[];
  start?(): void;
  /** Called after a live setting may have changed. */
  applySettings?(): void;
  stop(): Promise<void> | void;
  /** Returns the fields that this service adds to the user's own data export. */
  exportUser?(userId: string): Promise<object>;
  /** Removes an erased user from rows that no cascading delete reaches. Must be idempotent. */
  eraseUser?(userId: UserId): Promise<void>;
  /** Removes a deleted application's data. Must be idempotent. */
  removeApplication?(application: ApplicationId): Promise<void>;
}

/** Every service receives these fields. Its options can name any other field of server/workers/service-context.ts. */
export interface NodeContext {
  /** Always reflects the current settings. */
  readonly config: Config;
  readonly cluster: Cluster;
  readonly shards: () => number;
  /** The secret from the key file, which is the same on all nodes. */
  readonly secret: Uint8Array;
  /** A name for this node that is unique within the cluster. */
  readonly worker: string;
  /** True if this node takes background work only when no worker node does. */
  readonly isHelper: boolean;
  /** Returns true while this node reaches no shard leader. */
  readonly isCutOff: () => boolean;
  readonly stores: Stores;
  readonly broker: BrokerClient;
  readonly probe: WorkProbe;
  /** Returns the running services, each before those that it depends on. */
  readonly listServices: () => readonly Service[];
  readonly declaredTables: DeclaredTables;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
}

export interface OwnPool {
  readonly database: Database;
  /** Migrates the service's schema once. A failure is not cached, so the next call retries. */
  readonly prepare: () => Promise<void>;
}

export type ServiceOptions = NodeContext & OwnPool;
