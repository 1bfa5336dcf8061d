/** Declares the table of scheduled messages and reminders. */
import { durable } from '../../../platform/service/tables.ts';

export const SCHEDULE_TABLES = {
  scheduled_items: durable(
    async () => (await import('./restore.ts')).SCHEDULED_ITEMS_RULE,
    'exported',
    'cascade',
  ),
};
