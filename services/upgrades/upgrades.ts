/** Lists the background conversions, and runs them at every start. */
import { MINUTE } from '../../core/units.ts';
import { migrate } from '../../platform/database/migrate.ts';
import { Job, type JobOptions } from '../../platform/jobs/job.ts';
import type { NodeContext } from '../../platform/service/descriptor.ts';
import type { IdentityService } from '../accounts/identity/identity.ts';
import type { KeyWrap } from '../accounts/identity/ports.ts';
import type { TokenStores } from '../accounts/identity/service-tokens/token-creators.ts';
import { MIGRATIONS, SCHEMA } from '../backend/webhooks/webhook-schema.ts';
import { NameEncryption } from '../media/name-encryption.ts';
import { encryptAccountNames, encryptPushTokens, type AccountTables } from './account-rows.ts';
import { ACCOUNT_MIGRATION_JOB, FILE_NAMES_JOB, URL_ENCRYPTION_JOB } from './contract.ts';
import { encryptFileNames } from './file-names.ts';
import { GroupDmBackfill } from './group-dm-backfill.ts';
import { attributeTokens } from './token-creators.ts';
import { encryptWebhookUrls, PLAINTEXT_URLS } from './webhook-urls.ts';

interface UpgradesOptions extends NodeContext {
  /** `requireOpen` throws if the node started during a database outage, until the database returns. */
  readonly accounts: { requireOpen(): AccountTables & TokenStores };
  readonly identity: Pick<IdentityService, 'getUsers'>;
  readonly keyWrap: KeyWrap;
}

type Conversion = (options: UpgradesOptions, signal: AbortSignal) => Job;

/** Oldest data first. Each conversion is its own job, so that one failure does not block the others. */
const CONVERSIONS: readonly Conversion[] = [
  convertAccounts,
  convertFileNames,
  convertGroupDms,
  convertWebhookUrls,
];

export class Upgrades {
  readonly jobs: readonly Job[];
  readonly metrics = (): [] => [];
  readonly #stopping = new AbortController();

  constructor(options: UpgradesOptions) {
    this.jobs = CONVERSIONS.map((convert) => convert(options, this.#stopping.signal));
  }

  stop(): void {
    this.#stopping.abort();
  }
}

function convertAccounts(options: UpgradesOptions, signal: AbortSignal): Job {
  const { accounts, log } = options;
  return createJob(options, {
    ...ACCOUNT_MIGRATION_JOB,
    run: async () => {
      const stores = accounts.requireOpen();
      await attributeTokens(stores, signal);
      if ((await encryptAccountNames(stores, signal)) === 'traces')
        log.warn(
          'all names in the accounts database are now encrypted; to remove the old values from free space, run `vacuum full` there, which blocks sign-ins while it runs',
        );
      if ((await encryptPushTokens(stores, signal)) === 'traces')
        log.warn(
          'push tokens are now encrypted; to remove the old values from free space, run `vacuum full devices` in the accounts database, which blocks sign-ins while it runs',
        );
    },
  });
}

function convertFileNames(options: UpgradesOptions, signal: AbortSignal): Job {
  const { accounts, secret, log } = options;
  const names = new NameEncryption(secret);
  return createJob(options, {
    ...FILE_NAMES_JOB,
    run: async () => {
      if ((await encryptFileNames(accounts.requireOpen().database, names, signal)) === 'traces')
        log.warn(
          'file names are now encrypted; to remove the old ones from free space, run `vacuum full media` in PostgreSQL at a quiet time',
        );
    },
  });
}

function convertGroupDms(options: UpgradesOptions): Job {
  return new GroupDmBackfill({
    ...options,
    database: { query: (...args) => options.accounts.requireOpen().database.query(...args) },
  });
}

/** Runs again for new plaintext, which a node of 0.7.0 stores for the first webhook while another node is down. */
function convertWebhookUrls(options: UpgradesOptions, signal: AbortSignal): Job {
  const { accounts, keyWrap, probe, log } = options;
  const whenPlaintext = probe.whenExists(PLAINTEXT_URLS);
  return createJob(options, {
    ...URL_ENCRYPTION_JOB,
    run: async () => {
      const { database } = accounts.requireOpen();
      await migrate(database, MIGRATIONS, undefined, SCHEMA);
      if ((await encryptWebhookUrls(database, keyWrap, signal)) === 'traces')
        log.warn(
          `webhook URLs are now encrypted; to remove the old values from free space, run \`vacuum full ${SCHEMA}.webhooks\` in the accounts database`,
        );
      return whenPlaintext;
    },
  });
}

/** A turn converts a whole table, so it has no time limit. */
function createJob(
  { timers, log }: UpgradesOptions,
  job: Pick<JobOptions, 'name' | 'table' | 'run'>,
): Job {
  return new Job({ ...job, timers, log, limitMs: Infinity, retryMsMax: MINUTE });
}
