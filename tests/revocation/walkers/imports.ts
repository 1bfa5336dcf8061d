/** The facts that an import copies, and what a later import of each format does to them. */
import { HISTORY_KINDS } from '../../../services/import-export/import/read-history.ts';
import { Migration } from '../../system/later-imports/migration.ts';
import { addNewMessages, change } from '../../system/later-imports/workspace.ts';
import type { ServerUnderTest } from '../../harness/server-under-test.ts';
import { toEffect, type Walker } from '../walker.ts';

const ROWS = {
  membership: 'Imported membership',
  channel: 'Imported public access',
  account: 'Imported account',
  role: 'Imported role',
  name: 'Imported username',
  message: 'Imported message',
};

export const IMPORT_WALKERS: readonly Walker<ServerUnderTest>[] = HISTORY_KINDS.map((format) => ({
  event: 'Importing an export that changes or omits it',
  variant: format,
  // Slack exports no roles, and Mattermost identifies people by their usernames.
  rows: Object.values(ROWS).filter(
    (row) => row !== { slack: ROWS.role, mattermost: ROWS.name, parley: '' }[format],
  ),
  async prepare(server) {
    const migration = new Migration(server, format);
    const { people, chats, prefix } = migration.workspace;
    change(chats, 'general', { admins: ['ann', 'cid'] });
    await migration.run();
    const canRead = async (person: string, text: string) =>
      (await migration.read(person)).has(text) ? 'keeps' : 'ends';
    return {
      probes: {
        [ROWS.membership]: async () => ((await migration.getRole('bob', 'hr')) ? 'keeps' : 'ends'),
        [ROWS.channel]: () => canRead('bob', 'old-plans'),
        [ROWS.account]: () => canRead('dan', 'old-pair'),
        [ROWS.role]: async () =>
          toEffect(await migration.getRole('cid', 'general'), 'admin', 'member'),
        [ROWS.name]: async () => {
          const user = migration.getUser('cid').userId;
          const { username } = await migration.callAdmin((admin) => admin.getUser({ user }));
          return toEffect(username, `${prefix}-cid`, `${prefix}-cyd`);
        },
        [ROWS.message]: () => canRead('ann', 'old-general'),
      },
      trigger() {
        change(chats, 'hr', { members: ['ann', 'cid'] });
        change(chats, 'plans', { kind: 'private' });
        change(chats, 'general', { admins: ['ann'], messages: [] });
        change(people, 'dan', { state: 'deactivated' });
        if (format !== 'mattermost') change(people, 'cid', { username: 'cyd' });
        addNewMessages(migration.workspace);
        return migration.run();
      },
    };
  },
}));
