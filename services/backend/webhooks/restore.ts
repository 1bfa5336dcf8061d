/** Restores webhooks and their deliveries. */
import {
  type MergeRule,
  type MergedTable,
  keepNewest,
  merge,
  combine,
  insertMissing,
} from '../../../platform/database/restore-rules.ts';
import { buildNotice } from '../../../platform/database/restore-notices.ts';

export const WEBHOOKS_RULE: MergeRule = merge(mergeWebhooks);

export const DELIVERIES_RULE: MergeRule = keepNewest(({ table, endAt }) => [
  // These events describe discarded rows, and new events can have the same IDs.
  `delete from ${table} where event_at > ${endAt} and topic not in ('action-events', 'media-events', 'user-status-updates')`,
]);

/** A webhook may have been removed because its receiver is no longer trusted, so it returns paused. */
function mergeWebhooks(merged: MergedTable): string[] {
  const { table, at, endAt } = merged;
  const pause = `paused_at = now(), pause_reason = 'it was removed, and a restore brought it back'`;
  return [
    ...combine(merged, 'not n.is_removed'),
    `delete from base_webhooks where is_removed or created_at > ${endAt}`,
    `update base_webhooks set is_removed = true`,
    insertMissing(merged),
    buildNotice(
      'pausedWebhooks',
      'whk',
      `update ${table} set is_removed = false, ${pause}
        where is_removed and webhook_id in (select webhook_id from base_webhooks) returning webhook_id`,
    ),
    buildNotice(
      'laterWebhooks',
      'whk',
      `select webhook_id from ${table} where created_at > ${at} and not is_removed`,
    ),
  ];
}
