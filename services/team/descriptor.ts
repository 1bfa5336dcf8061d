/** The team features that share one pool. */
import type { ServiceDescriptor } from '../../platform/service/descriptor.ts';
import { durable, temporary } from '../../platform/service/tables.ts';
import {
  ADMIN_NOTICES_JOB,
  CALL_PRUNING_JOB,
  DEFAULT_CHANNELS_JOB,
  SCHEDULE_JOB,
} from './contract.ts';
import { USER_GROUPS_JOB } from './user-groups/contract.ts';

export const TEAM = {
  schema: undefined,
  tables: {
    admin_notices: temporary('cascade'),
    calls: durable('discard', 'recreated', 'erasedByCode'),
    channel_name_claims: temporary('noUserIds'),
    custom_emoji: durable('custom', 'exported', 'cascade'),
    notification_settings: durable('custom', 'preferences', 'cascade'),
    scheduled_items: durable('custom', 'exported', 'cascade'),
    setup_codes: durable('keepNewest', 'credentials', 'noUserIds'),
    spam_counts: temporary('cascade'),
    user_data: durable('custom', 'exported', 'cascade'),
    user_groups: durable('custom', 'exported', 'noUserIds'),
    user_group_members: durable('custom', 'exported', 'cascade'),
    workspace_profile: durable('rewind', 'administration', 'noUserIds'),
  },
  jobs: [SCHEDULE_JOB, CALL_PRUNING_JOB, DEFAULT_CHANNELS_JOB, USER_GROUPS_JOB, ADMIN_NOTICES_JOB],
  pool: { poolMax: 4 },
  gatewayCalls: ['handleWorkspaceCall', 'handleChannelCall', 'countOutreach'],
  adminCalls: [],
  stopMs: Infinity,
  load: async () => (await import('./workspace.ts')).Workspace,
} as const satisfies ServiceDescriptor;
