import type { JobKind } from '../../platform/jobs/job.ts';

export const ACCOUNT_MIGRATION_JOB: JobKind = {
  name: 'migrating existing accounts',
  table: 'users',
};
export const FILE_NAMES_JOB: JobKind = { name: 'encrypting old file names', table: 'media' };
export const GROUP_DM_JOB: JobKind = { name: 'converting imported group DMs', table: 'backfills' };
export const URL_ENCRYPTION_JOB: JobKind = {
  name: 'encrypting webhook URLs',
  table: 'parley_webhooks.webhooks',
};
