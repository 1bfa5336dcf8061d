/** Advice about applications. A server that ignores it works as configured, so it never fails a check. */
import type { Application } from '../../services/accounts/applications/contract.ts';
import type { Database, Statement } from '../../platform/database/database.ts';
import { BOT_SUSPENSIONS } from '../../services/accounts/identity/bots/pg-bots.ts';
import { SUSPENSIONS } from '../../services/accounts/identity/service-tokens/pg-service-tokens.ts';
import { getJwtWarnings } from '../../platform/config/jwt/provider-rules.ts';
import type { Config } from '../../platform/config/config-table.ts';
import type { ConversationStore } from '../../services/backend/server-api/conversation-store.ts';
import { listRemainingAccess } from './remaining-access.ts';
import { listCredentialAdvice } from '../../services/push/credential-advice.ts';

const LIST_SUSPENDED: Statement = {
  name: 'health_suspended_tokens',
  text: `select 1 from ${SUSPENSIONS}`,
  isRead: true,
};
const LIST_SUSPENDED_BOTS: Statement = {
  name: 'health_suspended_bots',
  text: `select distinct user_id from ${BOT_SUSPENSIONS}`,
  isRead: true,
};
const WARNINGS_MAX = 20;

export async function listApplicationAdvice(
  database: Pick<Database, 'query'>,
  applications: readonly Application[],
  config: Config,
  store: ConversationStore | undefined,
): Promise<string[]> {
  const warnings = applications.flatMap(({ name, jwt }) =>
    (jwt ? getJwtWarnings(jwt) : []).map(
      (warning) => `Unsafe JWT settings in application ${name}: ${warning}.`,
    ),
  );
  const notes = warnings.toSorted().slice(0, WARNINGS_MAX);
  if (warnings.length > WARNINGS_MAX)
    notes.push(`${warnings.length - WARNINGS_MAX} more JWT warnings are not shown.`);
  notes.push(...(await listCredentialAdvice(database, applications)));
  const { length: suspended } = await database.query(LIST_SUSPENDED, []);
  if (suspended > 0)
    notes.push(
      `Service tokens are suspended, because their creator is not an active admin (${suspended} in "parley token list"). Run "parley token take-over" or "parley token revoke" for each.`,
    );
  const { length: bots } = await database.query(LIST_SUSPENDED_BOTS, []);
  if (bots > 0)
    notes.push(
      `Bots have suspended tokens or URLs, because their creator is not an active admin (${bots} in "parley bot list"). Run "parley bot take-over" or "parley bot remove" for each.`,
    );
  if (applications.every(({ isConfined }) => isConfined))
    notes.push(...(await listRemainingAccess(database, config, store)));
  return notes;
}
