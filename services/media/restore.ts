/** Restores the rows of uploaded files, and their references. */
import {
  type MergeRule,
  type MergedTable,
  merge,
  combine,
  insertMissing,
} from '../../platform/database/restore-rules.ts';
import { buildNotice } from '../../platform/database/restore-notices.ts';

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
        group by subject having bool_or(type = 'media_uploaded' and happened_at <= ${at})
          and min(happened_at) filter (where type = 'media_deleted') > ${at}`,
    ),
  ];
}
