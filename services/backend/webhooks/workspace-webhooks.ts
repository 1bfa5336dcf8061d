/** Counts the webhooks that receive the workspace's events, for `parley doctor`. */
import type { Database, Statement } from '../../../platform/database/database.ts';
import { SCHEMA } from './webhook-schema.ts';

const HAS_TABLE: Statement = {
  name: 'webhook_has_table',
  text: `select where to_regclass('${SCHEMA}.webhooks') is not null`,
  isRead: true,
};
const LIST: Statement = {
  name: 'webhook_list_workspace',
  text: `select from ${SCHEMA}.webhooks where application is null and not is_removed`,
  isRead: true,
};

/** The service creates its tables on first use. */
export async function countWorkspaceWebhooks(database: Pick<Database, 'query'>): Promise<number> {
  const hasTable = (await database.query(HAS_TABLE, [])).length > 0;
  return hasTable ? (await database.query(LIST, [])).length : 0;
}
