/**
 * Groups all of the identity service's stores, which share a single PostgreSQL database and are opened, migrated and
 * closed together. Each store method is atomic. Stores convert backend failures to BACKEND_UNAVAILABLE.
 */
import { PgAuditStore } from '../audit/pg-audit-store.ts';
import type { KeyWrap, OnDisabled } from './ports.ts';
import { Database, type DatabaseOptions } from '../../../platform/database/database.ts';
import { migrate } from '../../../platform/database/migrate.ts';
import type { FieldCipher } from '../../../platform/database/field-cipher.ts';
import { ApplicationTable } from '../applications/application-table.ts';
import { PgAccounts } from './users/pg-accounts.ts';
import { PgAdministration } from './users/pg-administration.ts';
import { PgAppUsers } from './app-users/pg-app-users.ts';
import { PgBots } from './bots/pg-bots.ts';
import { PgClaims } from './invitations/pg-claims.ts';
import { PgContacts } from './profiles/pg-contacts.ts';
import { PgDevices } from './sessions/pg-devices.ts';
import { PgErasures } from './erasure/pg-erasures.ts';
import { PgHolds } from './erasure/pg-holds.ts';
import { PgInviteQueue } from './invitations/pg-invite-queue.ts';
import { PgKeyedRequests } from './users/pg-keyed-requests.ts';
import { PgFactors } from './sign-in/pg-factors.ts';
import { PgProviderLinks } from './sign-in/sso/pg-provider-links.ts';
import { PgPublicKeys } from './keys/pg-public-keys.ts';
import { PgReports } from './reports/pg-reports.ts';
import { PgKeys } from './sessions/pg-secrets.ts';
import { PgServiceTokens, REVOKE_APPLICATION_TOKENS } from './service-tokens/pg-service-tokens.ts';
import { PgSessions } from './sessions/pg-sessions.ts';
import { PgSignIn } from './sign-in/pg-sign-in.ts';
import { PgSetup } from './users/pg-setup.ts';
import { PgSignupRequests } from './sign-in/pg-signup-requests.ts';
import { PgVaults } from './keys/pg-vaults.ts';
import { NameEncryption } from './users/name-encryption.ts';
import { MIGRATIONS } from '../../../platform/database/shared-schema.ts';
import type { DeclaredTables } from '../../../platform/service/table-rules.ts';

type PgStoresOptions = (DatabaseOptions | { readonly database: Database }) & {
  /** Unwraps the key that encrypts names at rest. */
  readonly keyWrap: KeyWrap;
  readonly declaredTables: DeclaredTables;
  readonly lastSeenStepMs?: number;
  readonly onDisabled?: OnDisabled | undefined;
};

export class PgStores {
  readonly accounts: PgAccounts;
  readonly administration: PgAdministration;
  readonly appUsers: PgAppUsers;
  readonly applications: ApplicationTable;
  readonly claims: PgClaims;
  readonly inviteQueue: PgInviteQueue;
  readonly contacts: PgContacts;
  readonly reports: PgReports;
  readonly devices: PgDevices;
  readonly sessions: PgSessions;
  readonly keys: PgKeys;
  readonly serviceTokens: PgServiceTokens;
  readonly bots: PgBots;
  readonly publicKeys: PgPublicKeys;
  readonly vaults: PgVaults;
  readonly audit: PgAuditStore;
  readonly signIn: PgSignIn;
  readonly providerLinks: PgProviderLinks;
  readonly signupRequests: PgSignupRequests;
  readonly setup: PgSetup;
  readonly erasures: PgErasures;
  readonly holds: PgHolds;
  readonly keyedRequests: PgKeyedRequests;
  readonly factors: PgFactors;
  readonly database: Database;
  /** Encrypts names at rest. */
  readonly cipher: FieldCipher;
  readonly #encryption: NameEncryption;
  readonly #keyWrap: KeyWrap;

  constructor(options: PgStoresOptions) {
    const database = 'database' in options ? options.database : new Database(options);
    const sealing = new NameEncryption(database);
    const { sealer } = sealing;
    this.database = database;
    this.cipher = sealer;
    this.#encryption = sealing;
    this.#keyWrap = options.keyWrap;
    this.accounts = new PgAccounts(database, sealing, options.lastSeenStepMs);
    this.administration = new PgAdministration(database, sealer, options.onDisabled);
    this.appUsers = new PgAppUsers(database, sealing, options.onDisabled);
    this.applications = new ApplicationTable(database, sealer, REVOKE_APPLICATION_TOKENS);
    this.claims = new PgClaims(database, sealer);
    this.inviteQueue = new PgInviteQueue(database, sealer);
    this.contacts = new PgContacts(database, sealer);
    this.reports = new PgReports(database, sealer);
    this.devices = new PgDevices(database, sealing);
    this.sessions = new PgSessions(database, sealer);
    this.keys = new PgKeys(database);
    this.serviceTokens = new PgServiceTokens(database);
    this.bots = new PgBots(database, sealer);
    this.publicKeys = new PgPublicKeys(database);
    this.vaults = new PgVaults(database);
    this.audit = new PgAuditStore(database, sealer);
    this.signIn = new PgSignIn(database, sealer);
    this.providerLinks = new PgProviderLinks(database, sealer, options.declaredTables);
    this.signupRequests = new PgSignupRequests(database, sealing);
    this.setup = new PgSetup(database, sealing, options.onDisabled);
    this.erasures = new PgErasures(database, sealing, options.declaredTables, options.onDisabled);
    this.holds = new PgHolds(database, sealer);
    this.keyedRequests = new PgKeyedRequests(database, sealer);
    this.factors = new PgFactors(database, sealer);
  }

  /** Migrates the schema to this version. Safe if several nodes start at once. */
  async start(): Promise<void> {
    await migrate(this.database, MIGRATIONS);
    await this.#encryption.open(this.#keyWrap);
    await this.#encryption.markEncrypted();
  }

  async stop(): Promise<void> {
    await this.database.stop();
  }
}
