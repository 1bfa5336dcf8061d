/** The only list of services. The node, the admin API, backups, restores and migrations iterate over it. */
import { MIGRATIONS, SCHEMA } from '../platform/journal/shared-positions.ts';
import type { Declaration } from '../platform/service/descriptor.ts';
import { derived, durable, temporary, type TableDeclaration } from '../platform/service/tables.ts';
import { ACCOUNTS, INVITATIONS } from './accounts/descriptor.ts';
import { PRIVACY } from './accounts/privacy/descriptor.ts';
import { CLEANUP } from './backend/cleanup/descriptor.ts';
import { EVENTS } from './backend/events/descriptor.ts';
import { KAFKA } from './backend/kafka/descriptor.ts';
import { WEBHOOKS, SEND_HOOKS } from './backend/webhooks/descriptor.ts';
import { HISTORY, IMPORT_JOBS } from './import-export/descriptor.ts';
import { PROJECTIONS } from './indexes/projections/descriptor.ts';
import { QUERIES } from './indexes/queries/descriptor.ts';
import { SEARCH } from './indexes/search/descriptor.ts';
import { MEDIA } from './media/descriptor.ts';
import { PUSH } from './push/descriptor.ts';
import { EMAIL } from './push/email/descriptor.ts';
import { TEAM } from './team/descriptor.ts';
import { BOTS } from './team/bots/descriptor.ts';
import { USAGE } from './team/usage/descriptor.ts';
import { UPGRADES } from './upgrades/descriptor.ts';
import { ACCESS_FOLLOWER } from './recovery/revocations/conversations/descriptor.ts';
import { BACKUP_JOB } from './recovery/backup/contract.ts';
import { LOSS_JOB, REPAIR_JOB } from './recovery/inventory/contract.ts';
import { REVOCATION_LOG } from './recovery/revocations/descriptor.ts';

/** Services start in this order, so a constructor can use only the services above it. */
export const SERVICES = {
  media: MEDIA,
  privacy: PRIVACY,
  push: PUSH,
  email: EMAIL,
  search: SEARCH,
  queries: QUERIES,
  projections: PROJECTIONS,
  events: EVENTS,
  webhooks: WEBHOOKS,
  sendHooks: SEND_HOOKS,
  kafka: KAFKA,
  cleanup: CLEANUP,
  team: TEAM,
  bots: BOTS,
  usage: USAGE,
  history: HISTORY,
  importJobs: IMPORT_JOBS,
  invitations: INVITATIONS,
  upgrades: UPGRADES,
  accessFollower: ACCESS_FOLLOWER,
};

/** The state and jobs of platform/, of recovery/ and of the node itself. */
const NODE = {
  schema: { schema: SCHEMA, migrations: MIGRATIONS },
  tables: {
    backfills: durable('keepNewest', 'recreated', 'noUserIds'),
    live_settings: {
      ...durable(
        async () => (await import('../platform/config/restore.ts')).LIVE_SETTINGS_RULE,
        'administration',
        'noUserIds',
      ),
      revocations: {
        isMergedFromBackups: true,
        kinds: { 'setting.changed': { text: 'setting changed', followsRestorePoint: true } },
      },
    },
    'parley_consumers.positions': { ...derived('noUserIds'), hasShardRows: true },
    'parley_consumers.workers': temporary('noUserIds'),
    job_leases: temporary('noUserIds'),
    table_walks: temporary('noUserIds'),
    losses: durable(
      async () => (await import('./recovery/inventory/restore.ts')).LOSSES_RULE,
      'administration',
      'noUserIds',
    ),
    write_counters: { ...durable('keepNewest', 'administration', 'noUserIds'), isUncounted: true },
  },
  jobs: [BACKUP_JOB, LOSS_JOB, REPAIR_JOB],
} as const satisfies Declaration;

const ALL = [ACCOUNTS, NODE, REVOCATION_LOG, ...Object.values(SERVICES)];
export const DECLARATIONS: readonly Declaration[] = ALL;

/** Every table, by its SQL name. */
export const TABLES: ReadonlyMap<string, TableDeclaration> = new Map(
  DECLARATIONS.flatMap(({ tables }) => Object.entries(tables)),
);

/** A restore merges these tables first, because their rules read each other's results. The others follow in the order of `TABLES`. */
export const RESTORED_FIRST: readonly TableName[] = [
  'erasures',
  'users',
  'sessions',
  'account_claims',
  'signup_codes',
  'applications',
  'service_tokens',
  'factors',
  'provider_accounts',
  'user_mails',
  'account_keys',
  'vault_entries',
  'contacts',
  'losses',
  'holds',
  'live_settings',
  'notification_settings',
  'custom_emoji',
  'user_groups',
  'user_group_members',
  'user_data',
  'scheduled_items',
  'media',
  'media_uses',
  'parley_webhooks.webhooks',
  'parley_webhooks.deliveries',
  'parley_events.groups',
  'parley_events.recorded',
];

type TableName<T = (typeof ALL)[number]['tables']> = T extends unknown ? keyof T : never;
