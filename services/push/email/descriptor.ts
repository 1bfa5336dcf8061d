/** Email for missed DMs and mentions. */
import type { ServiceDescriptor } from '../../../platform/service/descriptor.ts';
import { temporary } from '../../../platform/service/tables.ts';
import { EMAIL_JOB, MISSED_MESSAGES_JOB } from './contract.ts';

export const EMAIL = {
  schema: undefined,
  tables: { missed_messages: temporary('cascade'), email_queue: temporary('cascade') },
  jobs: [MISSED_MESSAGES_JOB, EMAIL_JOB],
  pool: { poolMax: 2 },
  gatewayCalls: ['unsubscribeEmail'],
  adminCalls: [],
  stopMs: 2000,
  // Unsubscribe links keep working while the notifications are off.
  isConfigured: (config) => !config.smtpUrl.isEmpty(),
  disabledMessage: 'this server does not send email',
  load: async () => (await import('./email-notifications.ts')).EmailNotifications,
} as const satisfies ServiceDescriptor;
