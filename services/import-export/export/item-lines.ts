/** Converts the workspace's accounts, user groups, custom emoji, private records and scheduled items to export lines. */
import type { Database, Statement } from '../../../platform/database/database.ts';
import { readUserId } from '../../../platform/database/rows.ts';
import { formatLine, toExportedContent, type ExportReferences } from './conversation-lines.ts';
import { callWorkspace, type WorkspacePort } from '../workspace-port.ts';
import { resolveCaller } from '../../../api/methods/caller.ts';
import { buildHasScheduledItems } from '../../team/scheduling/schedule-table.ts';
import { buildHasUserData } from '../../team/user-data/user-data-table.ts';

const LIST_USERS: Statement = {
  name: 'export_users',
  text: `select user_id, ${buildHasUserData('u.user_id')}
      or ${buildHasScheduledItems('u.user_id')} as has_items
    from users u where kind = 'person' and external_key is null and ($1::uuid is null or user_id > $1)
    order by user_id limit 500`,
  isRead: true,
};
/** The SDK's keys for records about a conversation or a message. */
const RECORD_KEY = /^(cnv_\w+)(?:\/(\d+))?$/;

export async function* exportItems(
  { database, workspace }: { readonly database: Database; readonly workspace: WorkspacePort },
  named: ExportReferences,
): AsyncGenerator<string> {
  for (const group of await workspace.getUserGroups().list()) {
    const { userGroupId: id, handle, name, ssoGroup, userIds: members } = group;
    yield formatLine({ type: 'user_group', id, handle, name, ssoGroup, members });
  }
  for await (const { name, creatorUserId: person, image } of workspace.emoji.exportAll()) {
    named.people.add(person);
    yield formatLine({ type: 'emoji', person, name, image: Buffer.from(image).toString('base64') });
  }
  for (let rows = await database.query(LIST_USERS, [null]); rows.length > 0;) {
    for (const row of rows) {
      const person = readUserId(row);
      named.people.add(person);
      if (row['has_items'] !== true) continue;
      yield* exportUserData(workspace, person);
      yield* exportScheduled(workspace, person, named);
    }
    rows = await database.query(LIST_USERS, [String(rows.at(-1)?.['user_id'])]);
  }
}

async function* exportUserData(workspace: WorkspacePort, person: string): AsyncGenerator<string> {
  const caller = resolveCaller(person, []);
  for (let since = 0; ;) {
    const { records, hasMore } = await callWorkspace(workspace, 'UserData.List', { since }, caller);
    for (const { kind, key, value, revision } of records) {
      since = revision;
      // The value of an unread mark holds sequence numbers, which are different on the importing server.
      if (kind === 'unread') continue;
      const [, conversation, message] = RECORD_KEY.exec(key) ?? [];
      const place = conversation === undefined ? { key } : { conversation, message };
      if (value !== '') yield formatLine({ type: 'user_data', person, kind, ...place, value });
    }
    if (!hasMore) return;
  }
}

async function* exportScheduled(
  workspace: WorkspacePort,
  person: string,
  named: ExportReferences,
): AsyncGenerator<string> {
  const caller = resolveCaller(person, []);
  for (let afterItemId = ''; ;) {
    const { items, hasMore } = await callWorkspace(
      workspace,
      'Schedule.List',
      { afterItemId },
      caller,
    );
    for (const stored of items) {
      const { itemId, conversationId, message, sequence, dueTimeMs, state } = stored;
      // The handler also returns the recipient of a message that would create its DM.
      const to = 'peerId' in stored ? String(stored.peerId) : '';
      if (to !== '') named.people.add(to);
      afterItemId = itemId;
      const content = message ? toExportedContent(message, named) : { message: String(sequence) };
      // A message that has failed, or will fail, must not be sent by the other server either.
      const due = state === 'pending' ? dueTimeMs : Math.min(dueTimeMs, Date.now());
      const item = {
        id: itemId,
        person,
        ...(to === '' ? { conversation: conversationId } : { to }),
        dueTimeMs: due,
      };
      yield formatLine({ type: 'scheduled', ...item, ...content });
    }
    if (!hasMore) return;
  }
}
