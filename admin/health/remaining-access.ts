/** Finds the ways in which workspace content can still reach the backend of the tightened built-in application. */
import { splitIntoChunks } from '../../core/collections/chunks.ts';
import { isApplicationOwned } from '../../core/rules/conversation-owner.ts';
import { encodeId, parseId, splitRawIds } from '../../core/ids.ts';
import type { Database, Statement } from '../../platform/database/database.ts';
import { readUserId, toUuid } from '../../platform/database/rows.ts';
import type { ConversationStore } from '../../services/backend/server-api/conversation-store.ts';
import type { Config } from '../../platform/config/config-table.ts';
import { REMAINING_ACCESS } from './contract.ts';
import { withDeadline } from '../../platform/system/deadline.ts';
import { countWorkspaceWebhooks } from '../../services/backend/webhooks/workspace-webhooks.ts';

type Queries = Pick<Database, 'query'>;

const USERS_MAX = 10_000;
const QUERIES_AT_ONCE = 32;
const SCAN_MS = 4_000;
const SHOWN_MAX = 20;
/** The IDs of a named application's users start with a0 (core/rules/application.ts). */
const LIST_USERS: Statement = {
  name: 'health_built_in_users',
  text: `select user_id from users where external_key is not null and user_id < 'a0000000-0000-0000-0000-000000000000'
    order by user_id limit ${USERS_MAX}`,
  isRead: true,
};
const FIND_APP_USERS: Statement = {
  name: 'health_app_users',
  text: 'select user_id from users where user_id = any($1::uuid[]) and external_key is not null',
  isRead: true,
};

/** `store` is undefined unless the node serves clients. */
export async function listRemainingAccess(
  database: Queries,
  config: Config,
  store: ConversationStore | undefined,
): Promise<string[]> {
  const notes = store === undefined ? [] : await describeMemberships(database, store);
  const count = await countWorkspaceWebhooks(database);
  if (count > 0)
    notes.push(
      `webhooks without an application (${count} in "parley webhook list") receive the workspace's events. Replace any that call the application's backend, using "parley webhook add --app default".`,
    );
  if (config.sendHookUrl !== '')
    notes.push(
      "PARLEY_SEND_HOOK_URL receives the workspace's messages. If it calls the application's backend, replace it with the application's sendHook setting.",
    );
  return notes.map((note) => `${REMAINING_ACCESS} ${note}`);
}

async function describeMemberships(database: Queries, store: ConversationStore): Promise<string[]> {
  const notes: string[] = [];
  const checked = new Set<string>();
  let isStopped = false;
  const scanUser = async (userId: string): Promise<void> => {
    const user = parseId('usr', userId, 'user');
    for (const raw of splitRawIds((await store.query('Link.Directory', user, {}, user)).open)) {
      const id = encodeId('cnv', raw);
      if (isStopped || checked.has(id)) continue;
      checked.add(id);
      if (await isWorkspaceGroup(database, store, raw))
        notes.push(
          `the group ${id} has users of the built-in application, so its backend can read the group with their tokens. Remove them in the admin console.`,
        );
    }
  };
  const scan = async (): Promise<boolean> => {
    const users = (await database.query(LIST_USERS, [])).map((row) => readUserId(row));
    for (const chunk of splitIntoChunks(users, QUERIES_AT_ONCE))
      if (!isStopped) await Promise.all(chunk.map(scanUser));
    return users.length < USERS_MAX;
  };
  const isComplete = await withDeadline(scan(), SCAN_MS).catch(() => false);
  isStopped = true;
  const shown = notes.toSorted().slice(0, SHOWN_MAX);
  if (!isComplete || notes.length > SHOWN_MAX)
    shown.push(
      'the check of workspace groups is incomplete. Review their members with "parley group show".',
    );
  return shown;
}

async function isWorkspaceGroup(
  database: Queries,
  store: ConversationStore,
  raw: Uint8Array,
): Promise<boolean> {
  const details = await store.readDetails(raw);
  // A keyed group belongs to the application or holds one user's reminders.
  if (details.key !== '' || details.conversation?.kind !== 'group') return false;
  const founders = details.founderUserIds.map((id) => toUuid('usr', id));
  const rows = await database.query(FIND_APP_USERS, [founders]);
  return !isApplicationOwned(details, (id) => rows.some((row) => readUserId(row) === id));
}
