/** For `doctor`: finds the applications whose own credentials fail, from the responses that all workers recorded. */
import { getApplicationOfId } from '../../core/rules/application.ts';
import type { Database, Statement } from '../../platform/database/database.ts';
import { readId, readText } from '../../platform/database/rows.ts';
import type { Application } from '../accounts/applications/contract.ts';
import { OWN_CREDENTIALS } from './contract.ts';
import { SCHEMA } from './push-schema.ts';

/** The table is missing if push has always been off. */
const HAS_TABLE: Statement = {
  name: 'push_has_deliveries',
  text: `select 1 where to_regclass('${SCHEMA}.deliveries') is not null`,
  isRead: true,
};
/** The first 13 characters of a user's UUID identify the application (core/rules/application.ts). */
const LIST_FAILURES: Statement = {
  name: 'push_credential_failures',
  text: `select distinct on (left(user_id::text, 13)) user_id, what
    from (select user_id, message_at, log -> -1 ->> 'what' as what from ${SCHEMA}.deliveries
      where due_at is not null order by due_at limit 20000) as waiting
    where what like '%' || $1 order by left(user_id::text, 13), message_at desc limit 20`,
  isRead: true,
};

export async function listCredentialAdvice(
  database: Pick<Database, 'query'>,
  applications: readonly Application[],
): Promise<string[]> {
  const names = new Map(
    applications.filter((one) => one.apns ?? one.fcm).map((one) => [one.id, one.name]),
  );
  if (names.size === 0 || (await database.query(HAS_TABLE, [])).length === 0) return [];
  return (await database.query(LIST_FAILURES, [OWN_CREDENTIALS])).flatMap((row) => {
    const name = names.get(getApplicationOfId(readId('usr', row, 'user_id')));
    if (name === undefined) return [];
    return `Notifications of application ${name} await a retry after "${readText(row, 'what')}": run "parley push test ${name}".`;
  });
}
