/** Derives the suspension of a workspace's webhook from its creator's account, as for a service token. */
import type { UserId } from '../../../core/ids.ts';
import type { Database, Row, Statement } from '../../../platform/database/database.ts';
import { CREATOR_HAS_LEFT, SUSPENDED_AT } from '../../accounts/identity/users/account-state.ts';
import {
  findCreator,
  type TokenStores,
} from '../../accounts/identity/service-tokens/token-creators.ts';
import type { Webhook } from './contract.ts';
import { SCHEMA } from './webhook-schema.ts';

export const SUSPENSION_REASON = 'its creator is not an active admin';
/** An application's webhook receives none of the workspace's events, so it has no creator. */
export const CREATOR_COLUMNS: string = `created_by, application is null and attributed_at is null as is_unattributed,
  case when ${CREATOR_HAS_LEFT} then ${SUSPENDED_AT} end as suspended_at`;

const HAS_CREATORS: Statement = {
  name: 'webhook_has_creators',
  text: `select from pg_attribute where attrelid = to_regclass('${SCHEMA}.webhooks') and attname = 'created_by'`,
  isRead: true,
};
const SUSPENSIONS: Statement = {
  name: 'webhook_suspensions',
  text: `select 'webhooks' as topic, count(*), max(${SUSPENDED_AT}) as newest_at from ${SCHEMA}.webhooks
    where not is_removed and ${CREATOR_HAS_LEFT} and ${SUSPENDED_AT} <= $1 having count(*) > 0`,
  isRead: true,
};

/** Returns a row for the admins' notice if any webhook was suspended by `until`. The service may not have migrated yet. */
export async function queryWebhookSuspensions(
  database: Pick<Database, 'query'>,
  until: Date,
): Promise<readonly Row[]> {
  const isMigrated = (await database.query(HAS_CREATORS, [])).length > 0;
  return isMigrated ? database.query(SUSPENSIONS, [until]) : [];
}

/** Searches the audit log for the creator of a webhook that an earlier version added. */
export function findWebhookCreator(
  stores: TokenStores,
  { createTimeMs, topics }: Webhook,
): Promise<UserId | undefined> {
  return findCreator(stores, {
    act: 'admin.add-webhook',
    createTimeMs,
    matches: ({ details }) =>
      details['application'] === undefined &&
      [details['topics'] ?? []].flat().every((topic) => topics.includes(String(topic))),
  });
}
