/** Declares the table of scheduled messages and reminders. */
import type { RevocationRule } from '../../../platform/service/revocation-rules.ts';
import { durable } from '../../../platform/service/tables.ts';
import { CLEAR } from './item-states.ts';
import { SCHEDULE_REFERENCES } from './references.ts';

/** The entry omits the item's content, so the cancellation cannot be undone. */
const CANCELLATION = {
  isFinal: true,
  followUp: [
    `update scheduled_items set ${CLEAR} where user_id = any($1::uuid[]) and state = 'canceled'`,
  ],
} as const;

const REVOCATIONS: RevocationRule = {
  kinds: {
    'scheduled-message.canceled': { ...CANCELLATION, text: 'scheduled message canceled' },
    'reminder.canceled': { ...CANCELLATION, text: 'reminder canceled' },
  },
};

export const SCHEDULE_TABLES = {
  scheduled_items: {
    ...durable(
      async () => (await import('./restore.ts')).SCHEDULED_ITEMS_RULE,
      'exported',
      'cascade',
    ),
    rekey: async () => (await import('./rekey.ts')).SCHEDULED_ITEMS_REKEY,
    revocations: REVOCATIONS,
    ...SCHEDULE_REFERENCES,
  },
};
