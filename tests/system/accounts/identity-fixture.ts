/** A test identity service on a real embedded PostgreSQL, with one cluster and one pool per suite. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import pg from 'pg';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { Tasks } from '../../../core/concurrency/tasks.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import { identitySlice } from '../../../platform/config/config-slices.ts';
import { defaultConfig } from '../../../server/testing/default-config.ts';
import {
  EmbeddedPostgres,
  type PostgresConnection,
} from '../../../platform/postgres/embedded-postgres.ts';
import { createSecretWrap } from '../../../platform/data-directory/key-wrap.ts';
import { NodeDirectory } from '../../../services/accounts/applications/node-directory.ts';
import type { AuditEvent } from '../../../services/accounts/audit/contract.ts';
import { ArgonPasswords } from '../../../services/accounts/identity/passwords/argon-passwords.ts';
import type { DatabaseTarget } from '../../../platform/database/database-target.ts';
import { PgStores } from '../../../services/accounts/identity/pg-stores.ts';
import type {
  Caller,
  ContactChange,
  Revocation,
  Tokens,
} from '../../../services/accounts/identity/contract.ts';
import { Identity } from '../../../services/accounts/identity/identity.ts';
import { createSessionWalk } from '../../../services/accounts/identity/sessions/session-walk.ts';
import type { Mailer } from '../../../services/accounts/identity/sign-in/email.ts';
import type { ProviderUser } from '../../../services/accounts/identity/sign-in/sso/provider.ts';
import type { SessionOutageOptions } from '../../../services/accounts/identity/sessions/sessions.ts';
import { TABLES } from '../../../services/service-list.ts';

export type IdentitySlice = ReturnType<typeof identitySlice>;

export interface Node {
  readonly identity: Identity;
  readonly stores: PgStores;
  readonly clock: VirtualTime;
  readonly revoked: Revocation[];
  /** The events sent to the audit log. */
  readonly acts: AuditEvent[];
}

export class IdentityFixture {
  readonly dataDir: string = mkdtempSync(join(tmpdir(), 'identity-'));
  readonly passwords: ArgonPasswords = new ArgonPasswords({ threads: 1, passwordQueueMax: 64 });
  readonly postgres: EmbeddedPostgres = new EmbeddedPostgres({
    dataDir: this.dataDir,
    orphanLingerMs: 5_000,
  });
  #connection: PostgresConnection | undefined;
  readonly #open: PgStores[] = [];
  #databases = 0;
  readonly #background = new Tasks({ max: 50, log: NOOP_LOGGER });

  /** A fake for the conversation log. */
  propagateContact: (contact: ContactChange) => Promise<void> = () => Promise.resolve();

  /** The user that the identity provider will return next. */
  providerPerson: ProviderUser | undefined;

  /** Applies to the provider of the nodes that are created from now on. */
  hasProvider = true;
  hasOnlyAccountChooser = false;

  /** Applies to the nodes that are created from now on. */
  hasLongSessions = false;

  /** The mail server of the nodes that are created from now on. */
  mailer: Mailer | undefined;

  async start(): Promise<void> {
    // Every suite calls this, and PostgreSQL is usually already running.
    if (this.postgres.pid === undefined) this.#connection = await this.postgres.start();
  }

  async stop(): Promise<void> {
    await this.closeNodes();
    await this.passwords.stop();
    await this.postgres.stop();
    rmSync(this.dataDir, { recursive: true, force: true });
  }

  async closeNodes(): Promise<void> {
    await Promise.all(this.#open.splice(0).map((stores) => stores.stop()));
  }

  /** Creates a new, empty database. */
  async createDatabase(): Promise<DatabaseTarget & { readonly database: string }> {
    const database = `test_${++this.#databases}`;
    await this.query(this.getTarget('postgres'), `create database ${database}`);
    return { ...this.getTarget(database), database };
  }

  /** Removes all accounts so that the next test starts empty. Keys are kept. */
  async clearAccounts(target: DatabaseTarget): Promise<void> {
    const tables = [
      'users',
      'service_tokens',
      'signup_codes',
      'signup_requests',
      'reports',
      'erasures',
      'holds',
    ];
    await this.query(target, tables.map((table) => `delete from ${table};`).join(' '));
  }

  getTarget(database: string): DatabaseTarget & { readonly host: string } {
    const connection = this.#connection;
    if (connection === undefined) throw new TypeError('the bench is not started');
    return { ...connection, password: connection.password.reveal(), database };
  }

  async query(target: DatabaseTarget, text: string): Promise<Record<string, unknown>[]> {
    const client = new pg.Client('url' in target ? target.url : target);
    client.on('error', () => undefined);
    await client.connect();
    try {
      const result = await client.query<Record<string, unknown>>(text);
      return result.rows;
    } finally {
      await client.end();
    }
  }

  async createNode(
    target: DatabaseTarget,
    settings: Partial<IdentitySlice> = {},
    secret: Uint8Array = new Uint8Array(32).fill(7),
  ): Promise<Node> {
    const stores = new PgStores({
      target,
      declaredTables: TABLES,
      poolMax: 4,
      keyWrap: createSecretWrap(secret),
    });
    this.#open.push(stores);
    await stores.start();
    return this.createNodeOnPool(stores, settings, secret);
  }

  /** Creates another node that uses an already open connection pool. */
  async createNodeOnPool(
    stores: PgStores,
    settings: Partial<IdentitySlice> = {},
    secret: Uint8Array = new Uint8Array(32).fill(7),
    outages: SessionOutageOptions = {},
  ): Promise<Node> {
    const clock = new VirtualTime();
    const revoked: Revocation[] = [];
    const acts: AuditEvent[] = [];
    const applications = new NodeDirectory();
    await applications.open(stores.applications);
    const identity = await Identity.open({
      ...outages,
      applications,
      stores,
      passwords: this.passwords,
      keyWrap: createSecretWrap(secret),
      clock,
      settings: { ...identitySlice(defaultConfig({ signup: 'open' })), ...settings },
      audit: { enqueue: (act) => void acts.push(act) },
      onRevoked: (each) => revoked.push(...each),
      mailer: this.mailer,
      hasLongSessions: this.hasLongSessions,
      provider: !this.hasProvider
        ? undefined
        : {
            hasOnlyAccountChooser: this.hasOnlyAccountChooser,
            page: (returnUrl) => Promise.resolve(returnUrl),
            person: async () => this.providerPerson ?? assert.fail('set providerPerson first'),
          },
      propagateContact: (contact) => this.propagateContact(contact),
      background: (name, work) => this.#background.run(name, work),
    });
    return { identity, stores, clock, revoked, acts };
  }
}

export function toCaller(tokens: Tokens): Caller {
  const { userId, deviceId, sessionId } = tokens;
  return { userId, deviceId, sessionId };
}

/** Handles only the first page of sessions. */
export async function pruneSessions({ stores: { database }, clock }: Node): Promise<void> {
  await createSessionWalk({ database, clock, config: defaultConfig() }, TABLES).step();
}
