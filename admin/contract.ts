/** The components of a node that the admin API uses. server/ supplies them. */
import type { ApplicationRegistry } from '../services/accounts/applications/registry.ts';
import type { AuditStore } from '../services/accounts/audit/contract.ts';
import type { Database } from '../platform/database/database.ts';
import type { PgSettings } from '../platform/config/pg-settings.ts';
import type { PgStores } from '../services/accounts/identity/pg-stores.ts';
import type { Administration } from '../services/accounts/identity/users/administration.ts';
import type { Identity } from '../services/accounts/identity/identity.ts';
import type { UserGroups } from '../services/team/user-groups/user-groups.ts';
import type { LiveSettings } from './live-settings.ts';
import type { SlowOperation } from '../core/monitoring/slow-log.ts';
import type { Hop } from '../gateways/live/quality/recent-hops.ts';
import type { UserHint } from '../core/wire/user-hint.ts';
import type { LiveConnection } from '../services/push/live-users.ts';

export interface AdminAccounts {
  readonly database: Database;
  readonly identity: Identity;
  /** The account operations used by operator commands. */
  readonly administration: Administration;
  readonly registry: ApplicationRegistry;
  /** Read access to the audit log. */
  readonly audit: AuditStore;
  readonly settings: PgSettings;
  readonly setup: PgStores['setup'];
  readonly userGroups: UserGroups;
  readonly accountStore: Pick<PgStores['accounts'], 'findAccounts'>;
}

export interface AdminSettings {
  readonly live: LiveSettings;
  reload(): Promise<void>;
}

export interface TracedMessage {
  readonly conversation: Uint8Array;
  readonly sequence: number;
  /** The time range during which the message was in flight. */
  readonly fromMs: number;
  readonly throughMs: number;
}

export interface RecordedHops {
  /** The start of the available trace. Older records have been discarded. */
  readonly sinceMs: number;
  readonly hops: readonly Hop[];
  readonly slow: readonly SlowOperation[];
}

export interface AdminGateway {
  /** Marks the gateway as not ready and starts asking clients to reconnect elsewhere. */
  drain(): Promise<void>;
  /** Accepts clients again after a drain. */
  undrain(): Promise<void>;
  /** Asks this many clients to reconnect, spread over the time. The gateway stays ready. */
  moveConnections(count: number, withinMs: number): Promise<void>;
  listLiveDevices(users: readonly Uint8Array[]): Promise<readonly LiveConnection[]>;
  /** Returns a message's hops on this gateway, along with any slow operations recorded around that time. */
  findHops(message: TracedMessage): Promise<RecordedHops>;
  pushHint(hint: UserHint): Promise<void>;
}
