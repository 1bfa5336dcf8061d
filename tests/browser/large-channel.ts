/** Creates channels with many members. */
import { type Client, createChannel } from '@parley/sdk';
import { REAL_RANDOM } from '../../platform/system/real-time.ts';
import { createSecretWrap } from '../../platform/data-directory/key-wrap.ts';
import { FieldCipher } from '../../platform/database/field-cipher.ts';
import { readBytes, toUuid } from '../../platform/database/rows.ts';
import { encryptNames } from '../../services/accounts/identity/users/name-columns.ts';
import { newUserId } from '../../services/accounts/identity/new-ids.ts';
import { openKeyFile } from '../../storage-engine/key-file.ts';
import type { ApplicationsFixture } from '../system/applications/fixture.ts';

const BATCH = 2_500;
const FIRST_NAMES = ['Mia', 'Jörg', 'Wei', 'Amara', 'Luis', 'Noor', 'Sven'];

/**
 * Inserts `user0` ("Mia Berg0"), `user1` ("Jörg Berg1") and so on in one statement, and returns their IDs. Their names
 * are encrypted as usual, but they cannot sign in, and `Users.Search` finds them only by ID.
 */
export async function insertUsers(fixture: ApplicationsFixture, count: number): Promise<string[]> {
  const options = { isDataDirectoryNew: false, random: REAL_RANDOM };
  const { secret } = openKeyFile(`${fixture.server.dataDir}.key`, options);
  const [key = {}] = await fixture.runSql(
    "select wrapped from sealing_keys where key_id = 'names-1'",
  );
  const cipher = new FieldCipher();
  cipher.setSecret(createSecretWrap(secret).unwrap(readBytes(key, 'wrapped')));
  const userIds = Array.from({ length: count }, () => newUserId(Date.now()));
  const rows = userIds.map((userId, i) => {
    const displayName = `${FIRST_NAMES[i % FIRST_NAMES.length]} Berg${i}`;
    const names = { username: `user${i}`, displayName, pictureUrl: '', statusText: '' };
    const uuid = toUuid('usr', userId);
    return `('${uuid}', '${encryptNames(cipher, uuid, names).toString('hex')}')`;
  });
  await fixture.runSql(`insert into users (user_id, sealed, password_hash, kind, display_name, search_text,
      profile_pic_url, status, status_text, reads_privacy, last_seen_privacy, created_at, updated_at, version, beginnings)
    select id::uuid, decode(names, 'hex'), '', 'person', '', '', '', 'online', '', 'all', 'all', 'yesterday', 'yesterday', 1, '{}'
    from (values ${rows.join()}) as given (id, names)`);
  await fixture.runSql('analyze users');
  return userIds;
}

export async function createLargeChannel(
  owner: Client,
  name: string,
  members: readonly string[],
): Promise<string> {
  const { id } = await createChannel(owner, { name });
  await addMembers(owner, id, members);
  return id;
}

export async function addMembers(
  owner: Client,
  conversationId: string,
  members: readonly string[],
): Promise<void> {
  for (let at = 0; at < members.length; at += BATCH) {
    const userIds = members.slice(at, at + BATCH);
    await owner.call('Conversations.AddMembers', { conversationId, userIds });
  }
}
