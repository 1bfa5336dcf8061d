/** The queries for files in the SQL projections' views. The projector replaces a view when its text changes. */

export const LISTED_FILES = `select m.media_id, m.uploader_id, m.kind as media_type, '/media/' || m.media_id as media_url,
      (select u.message_id from media_uses u where u.media_id = m.media_id
        order by u.created_at limit 1) as message_id, m.created_at
    from media m where m.state <> 'gone'`;

/** Returns a query for the URL of a message's first file. */
export function buildFirstFileUrl(messageId: string): string {
  return `select '/media/' || u.media_id from media_uses u
        where u.message_id = ${messageId} order by u.media_id limit 1`;
}
