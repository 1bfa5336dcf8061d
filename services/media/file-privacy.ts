/** Applies erasures and legal holds to files. These functions also work on a node that does not run the media service. */
import { encodeUuid } from '../../core/ids.ts';
import type { Database, DatabaseSession, Statement } from '../../platform/database/database.ts';
import { readNumber, toUuid } from '../../platform/database/rows.ts';

type Queries = Pick<Database, 'query'>;

const RELEASE_FILES: Statement = {
  name: 'erasures_release_files',
  text: `delete from media_uses where conversation_id = $1
    and ($2::bigint is null or sequence = $2 or named_by = $3::uuid)`,
};
/** The media service deletes the files' contents within a minute, unless they are under a legal hold. */
const DISCARD_FILES = `with gone as (update media m
  set state = 'gone', sha256 = case when state <> 'uploading' then sha256 end
  where uploader_id = $1 and state <> 'gone'
    and not exists (select 1 from media_uses u where u.media_id = m.media_id) returning 1)
  select count(*) as count from gone`;
const HOLD_FILES: Statement = {
  name: 'holds_files',
  text: `update media m set held = not held where held <> (m.uploader_id = any($1::uuid[]) or exists (
    select 1 from media_uses u where u.media_id = m.media_id and u.conversation_id = any($2::uuid[])))`,
};
const FREE_FILES: Statement = {
  name: 'holds_free_files',
  text: 'update media set held = false where held',
};

/** Releases the files of the deleted message, or of the whole conversation if no message is given. */
export async function releaseFiles(
  database: Queries,
  conversation: Uint8Array,
  message?: { readonly sequence: number; readonly clientMessageId: string },
): Promise<void> {
  const values = [message?.sequence ?? null, message?.clientMessageId || null];
  await database.query(RELEASE_FILES, [encodeUuid(conversation), ...values]);
}

/** Deletes the user's uploads that no message references, and returns their number. */
export async function discardUploads(session: DatabaseSession, userId: string): Promise<number> {
  const [row = {}] = await session.run(DISCARD_FILES, [toUuid('usr', userId)]);
  return readNumber(row, 'count');
}

/** Holds the files that these users sent or that appear in these conversations, and releases all other files. */
export async function holdFiles(
  database: Queries,
  users: readonly string[],
  conversations: readonly string[],
): Promise<void> {
  if (users.length + conversations.length === 0) await database.query(FREE_FILES, []);
  else
    await database.query(HOLD_FILES, [
      users.map((id) => toUuid('usr', id)),
      conversations.map((id) => toUuid('cnv', id)),
    ]);
}
