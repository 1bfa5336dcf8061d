/**
 * Groups all of the identity service's stores, which share a single PostgreSQL database and are opened, migrated and
 * closed together.
 */
import { PgAuditStore } from '../../audit/pg-audit-store.ts';
import { APP_USER_TERMS } from '../../../../platform/database/migrations/0031-app-user-terms.ts';
import { FORMER_APP_USERS } from '../../../../platform/database/migrations/0032-former-app-users.ts';
import { SCHEDULED_PEERS } from '../../../../platform/database/migrations/0034-scheduled-peers.ts';
import type { IdentityStores, KeyWrap } from '../ports.ts';
import { Database, type DatabaseOptions } from '../../../../platform/database/database.ts';
import { migrate, type Migration } from '../../../../platform/database/migrate.ts';
import { ACCOUNTS } from '../../../../platform/database/migrations/0001-accounts.ts';
import { USER_WORDS } from '../../../../platform/database/migrations/0002-user-words.ts';
import { INVITES } from '../../../../platform/database/migrations/0003-invites.ts';
import { BACKFILLS } from '../../../../platform/database/migrations/0004-backfills.ts';
import { PUSH } from '../../../../platform/database/migrations/0005-push.ts';
import { MEDIA } from '../../../../platform/database/migrations/0006-media.ts';
import { USERS } from '../../../../platform/database/migrations/0007-people.ts';
import { MEDIA_MESSAGES } from '../../../../platform/database/migrations/0008-media-messages.ts';
import { BOTS } from '../../../../platform/database/migrations/0009-bots.ts';
import { ENCRYPTION } from '../../../../platform/database/migrations/0010-encryption.ts';
import { GOVERNANCE } from '../../../../platform/database/migrations/0011-governance.ts';
import { SIGN_IN } from '../../../../platform/database/migrations/0012-sign-in.ts';
import { PRIVACY } from '../../../../platform/database/migrations/0013-privacy.ts';
import { SETTINGS } from '../../../../platform/database/migrations/0016-settings.ts';
import { AUDIT_ACTS } from '../../../../platform/database/migrations/0017-audit-acts.ts';
import { QUOTAS } from '../../../../platform/database/migrations/0018-quotas.ts';
import { EXPORTS_AND_FILE_NAMES } from '../../../../platform/database/migrations/0019-exports-and-file-names.ts';
import { CREDENTIALS } from '../../../../platform/database/migrations/0020-credentials.ts';
import { PART_HASHES } from '../../../../platform/database/migrations/0021-part-hashes.ts';
import { APP_USERS } from '../../../../platform/database/migrations/0022-app-users.ts';
import { USER_GROUPS } from '../../../../platform/database/migrations/0033-user-groups.ts';
import type { FieldCipher } from '../../../../platform/database/field-cipher.ts';
import { CUSTOM_EMOJI } from '../../../../platform/database/migrations/0027-custom-emoji.ts';
import { DEFAULT_CHANNELS } from '../../../../platform/database/migrations/0023-default-channels.ts';
import { NOTIFICATION_SETTINGS } from '../../../../platform/database/migrations/0024-notification-settings.ts';
import { USER_DATA } from '../../../../platform/database/migrations/0025-user-data.ts';
import { WORKSPACE_SETUP } from '../../../../platform/database/migrations/0028-workspace-setup.ts';
import { CALLS } from '../../../../platform/database/migrations/0029-calls.ts';
import { SCHEDULED_ITEMS } from '../../../../platform/database/migrations/0026-scheduled-items.ts';
import { IMPORT_JOBS } from '../../../../platform/database/migrations/0038-import-jobs.ts';
import { APPLICATIONS } from '../../../../platform/database/migrations/0030-applications.ts';
import { ApplicationTable } from '../../applications/application-table.ts';
import { CHANNEL_RULES } from '../../../../platform/database/migrations/0035-channel-rules.ts';
import { PROFILE_DETAILS } from '../../../../platform/database/migrations/0036-profile-details.ts';
import { SILENT_CALLS_AND_LAYOUTS } from '../../../../platform/database/migrations/0037-silent-calls-and-layouts.ts';
import { ACCOUNT_CLAIMS } from '../../../../platform/database/migrations/0039-account-claims.ts';
import { SCAN_VERDICTS } from '../../../../platform/database/migrations/0041-scan-verdicts.ts';
import { UNFINISHED_UPLOADS } from '../../../../platform/database/migrations/0040-unfinished-uploads.ts';
import { PgAccounts } from './pg-accounts.ts';
import { SPAM_COUNTS } from '../../../../platform/database/migrations/0044-spam-counts.ts';
import { PgAdministration } from './pg-administration.ts';
import { PgAppUsers } from './pg-app-users.ts';
import { PgBots } from './pg-bots.ts';
import { PgClaims } from './pg-claims.ts';
import { PgContacts } from './pg-contacts.ts';
import { PgDevices } from './pg-devices.ts';
import { PgErasures } from './pg-erasures.ts';
import { PgHolds } from './pg-holds.ts';
import { PgKeyedRequests } from './pg-keyed-requests.ts';
import { PgFactors } from './pg-factors.ts';
import { PgPublicKeys } from './pg-public-keys.ts';
import { PgReports } from './pg-reports.ts';
import { PgKeys, PgServiceTokens } from './pg-secrets.ts';
import { PgSessions } from './pg-sessions.ts';
import { PgSignIn } from './pg-sign-in.ts';
import { PgSetup } from './pg-setup.ts';
import { PgSignupRequests } from './pg-signup-requests.ts';
import { SIGNUP_REQUESTS } from '../../../../platform/database/migrations/0045-signup-requests.ts';
import { LOSSES } from '../../../../platform/database/migrations/0046-losses.ts';
import { PgVaults } from './pg-vaults.ts';
import { beginPushEncryption } from './push-columns.ts';
import { refoldNames } from './refold-names.ts';
import { NameEncryption } from './name-encryption.ts';
import { NAMES, PUSH_TOKENS, encryptRows, type EncryptionOutcome } from './encrypt-rows.ts';

export const MIGRATIONS: readonly Migration[] = [
  ACCOUNTS,
  USER_WORDS,
  INVITES,
  BACKFILLS,
  PUSH,
  MEDIA,
  USERS,
  MEDIA_MESSAGES,
  BOTS,
  ENCRYPTION,
  GOVERNANCE,
  SIGN_IN,
  PRIVACY,
  SETTINGS,
  AUDIT_ACTS,
  QUOTAS,
  EXPORTS_AND_FILE_NAMES,
  CREDENTIALS,
  PART_HASHES,
  APP_USERS,
  DEFAULT_CHANNELS,
  NOTIFICATION_SETTINGS,
  USER_DATA,
  SCHEDULED_ITEMS,
  CUSTOM_EMOJI,
  WORKSPACE_SETUP,
  CALLS,
  APPLICATIONS,
  APP_USER_TERMS,
  FORMER_APP_USERS,
  USER_GROUPS,
  SCHEDULED_PEERS,
  CHANNEL_RULES,
  PROFILE_DETAILS,
  SILENT_CALLS_AND_LAYOUTS,
  IMPORT_JOBS,
  ACCOUNT_CLAIMS,
  UNFINISHED_UPLOADS,
  SCAN_VERDICTS,
  SPAM_COUNTS,
  SIGNUP_REQUESTS,
  LOSSES,
];

interface PgStoresOptions extends DatabaseOptions {
  /** Unwraps the key that encrypts names at rest. */
  readonly keyWrap: KeyWrap;
}

export class PgStores implements IdentityStores {
  readonly accounts: PgAccounts;
  readonly administration: PgAdministration;
  readonly appUsers: PgAppUsers;
  readonly applications: ApplicationTable;
  readonly claims: PgClaims;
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
    const database = new Database(options);
    const sealing = new NameEncryption(database);
    const { sealer } = sealing;
    this.database = database;
    this.cipher = sealer;
    this.#encryption = sealing;
    this.#keyWrap = options.keyWrap;
    this.accounts = new PgAccounts(database, sealing);
    this.administration = new PgAdministration(database, sealer);
    this.appUsers = new PgAppUsers(database, sealing);
    this.applications = new ApplicationTable(database, sealer);
    this.claims = new PgClaims(database, sealer);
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
    this.signupRequests = new PgSignupRequests(database, sealing);
    this.setup = new PgSetup(database, sealing);
    this.erasures = new PgErasures(database, sealing, MIGRATIONS);
    this.holds = new PgHolds(database, sealer);
    this.keyedRequests = new PgKeyedRequests(database, sealer);
    this.factors = new PgFactors(database, sealer);
  }

  /** Migrates the schema to this version. Safe if several nodes start at once. */
  async start(): Promise<void> {
    await migrate(this.database, MIGRATIONS);
    await this.#encryption.open(this.#keyWrap);
  }

  /** Starts encrypting names on write. Call this only after every node is able to read encrypted names. */
  beginNameEncryption(): Promise<void> {
    return this.#encryption.enable();
  }

  /** Encrypts existing names. Safe to repeat and to run on several nodes. */
  encryptNames(signal: AbortSignal): Promise<EncryptionOutcome> {
    return encryptRows(this.database, this.#encryption.sealer, NAMES, signal);
  }

  /**
   * Encrypts existing push tokens and enables encryption for new ones. Call this only after every node is able to read
   * encrypted tokens. Idempotent.
   */
  async encryptPushTokens(signal: AbortSignal): Promise<EncryptionOutcome> {
    await beginPushEncryption(this.database);
    return encryptRows(this.database, this.#encryption.sealer, PUSH_TOKENS, signal);
  }

  /**
   * Backfills existing rows after an upgrade, in the background. This can take minutes on a large table. Safe to repeat
   * and to run on several nodes.
   */
  async runBackfills(signal: AbortSignal): Promise<void> {
    await refoldNames(this.database, signal);
  }

  async stop(): Promise<void> {
    await this.database.stop();
  }
}
