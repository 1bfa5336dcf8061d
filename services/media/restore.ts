/** Restores the rows of uploaded files and their references, and handles the files that no backup contains. */
import {
  type MergeRule,
  type MergedTable,
  merge,
  combine,
  insertMissing,
} from '../../platform/database/restore-rules.ts';
import { buildNotice } from '../../platform/database/restore-notices.ts';
import type { DatabaseSession, Row } from '../../platform/database/database.ts';
import { toUuid } from '../../platform/database/rows.ts';

const PROCESS_AGAIN = `update media set state = 'processing', renditions = '[]', worked_at = null, claimed_at = null
  where media_id = $1 and state in ('ready', 'processing') returning 1`;
const FIND_UNACCEPTED = `select media_id, name, encrypted_name from media
  where media_id = $1 and not exists (select from lost_files where media_id = $1)`;
const REPORT_LOST = buildNotice(
  'lostFiles',
  'med',
  'select media_id from media where media_id = $1 and created_at <= $2',
);
/**
 * An older file keeps its row, because the operator may still recover the contents, for example from a bucket's versions.
 * So does a file whose loss was accepted, although backups list it as deleted.
 */
const DISCARD = `with gone as (delete from media where media_id = $1 and created_at > $2
    and not exists (select from lost_files where media_id = $1) returning uploader_id)
  update users set picture_media_id = null, version = version + 1, updated_at = now()
  where user_id in (table gone) and picture_media_id = $1`;

export const MEDIA_RULE: MergeRule = merge(mergeMedia);

export const MEDIA_USES_RULE: MergeRule = merge((merged) => [
  ...combine(merged, `n.created_at <= ${merged.at}`),
  `delete from media_uses t using base_media_uses b where ${merged.same('t', 'b')}
      and (t.after_sequence, t.sequence, t.message_id) is distinct from (b.after_sequence, b.sequence, b.message_id)`,
  // The collector compares these references with the restored log, and removes the files of messages that are gone.
  `update base_media_uses set check_at = now()`,
  insertMissing(merged, 'exists (select from media m where m.media_id = b.media_id)'),
  // Senders can resend the messages that the log lacks, and the file store may have the only copy of their files.
  `update media_uses set check_at = now() + interval '7 days' where created_at > ${merged.startAt}`,
]);

function mergeMedia(merged: MergedTable): string[] {
  const { at, baseAt, endAt } = merged;
  return [
    ...combine(merged, `n.state <> 'gone'`),
    // The revocation log has deleted these files again, so they are not lost.
    `create temp table deleted_media on commit drop as select media_id from base_media where deleted_at is not null
      union select media_id from media where deleted_at is not null
        and media_id not in (select (image ->> 'media_id')::uuid from undone_changes where kind = 'file.deleted')`,
    `update base_media b set state = 'gone' from file_events e
      where e.subject = b.media_id and e.type = 'media_deleted' and e.happened_at between ${baseAt} and ${at}`,
    `delete from base_media where state = 'uploading' or (state = 'gone' and not held) or created_at > ${endAt}`,
    `update base_media b set held = true from media t where t.media_id = b.media_id and t.held`,
    `delete from media t using base_media b where t.media_id = b.media_id and t.state = 'gone' and b.state <> 'gone'`,
    `update base_media b set request_id = null from media t
      where (t.uploader_id, t.request_id) = (b.uploader_id, b.request_id) and t.media_id <> b.media_id`,
    // Backups lack the parts of unfinished uploads. The collector removes any that the file store still has, and a client
    // that repeats its request gets a new upload.
    `update media set state = 'gone', sha256 = null, request_id = null where state = 'uploading'`,
    // An erased account keeps only the files in the messages that it left behind.
    insertMissing(
      merged,
      `b.held or not exists (select from erased_accounts e where e.user_id = b.uploader_id)
        or exists (select from base_media_uses u where u.media_id = b.media_id)
        or exists (select from next_media_uses u where u.media_id = b.media_id)`,
    ),
    buildNotice(
      'lostFiles',
      'med',
      `select subject from file_events
        where not exists (select from media where media_id = subject and state <> 'gone')
          and not exists (select from base_media where media_id = subject)
          and subject not in (table deleted_media)
        group by subject having bool_or(type = 'media_uploaded' and happened_at <= ${at})
          and min(happened_at) filter (where type = 'media_deleted') > ${at}`,
    ),
  ];
}

/** Makes the server create a file's renditions again. Returns false if the file's state does not allow it. */
export async function processAgain(session: DatabaseSession, mediaId: string): Promise<boolean> {
  return (await session.run(PROCESS_AGAIN, [toUuid('med', mediaId)])).length > 0;
}

/**
 * Reports a file that was created up to `end` as lost, and discards a later or deleted one. Returns the row for
 * `decodeFileName`, unless the file was discarded or its loss was accepted.
 */
export async function recordMissingFile(
  session: DatabaseSession,
  mediaId: string,
  { end, isDeleted }: { readonly end: Date | 'infinity'; readonly isDeleted: boolean },
): Promise<Row | undefined> {
  const id = toUuid('med', mediaId);
  await session.run(REPORT_LOST, [id, end]);
  await session.run(DISCARD, [id, isDeleted ? new Date(0) : end]);
  return (await session.run(FIND_UNACCEPTED, [id]))[0];
}
