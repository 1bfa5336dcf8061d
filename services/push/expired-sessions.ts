/**
 * A device whose session has expired gets one last notification, and then loses its registration. The expiry triggers
 * the notification, so it reveals nothing about any message. A revoked session gets none.
 */
import { isQuietTime } from '../../core/portable/messages/quiet-time.ts';
import { DAY } from '../../core/units.ts';
import type { Database, Statement } from '../../platform/database/database.ts';
import { readText } from '../../platform/database/rows.ts';
import { TableWalk, WALK_PAGE_ROWS, type WalkPage } from '../../platform/jobs/table-walk.ts';
import { CLEAR_PUSH } from '../accounts/identity/sessions/push-columns.ts';
import type { PushMessage } from './contract.ts';
import { KEYS, SCHEMA } from './push-schema.ts';
import { EXPIRED, type Recipient } from './push-tables.ts';
import { getStrings } from '../../platform/i18n/strings.ts';

export const EXPIRY_SCAN_MS = 60_000;
const NOTIFICATION_ID = 'session_expired';

/**
 * The device's version identifies the registration. `is_finished` is null until the notice is queued. The lateral
 * subquery keeps the planner from scanning the users or sessions for a page.
 */
const QUEUE: Statement = {
  name: 'push_queue_expired',
  text: `with page as materialized (select device_id, user_id, version, push_provider, push_session_id, push_session_version
      from devices where push_provider <> '' and user_id > $1
      order by user_id fetch first ${WALK_PAGE_ROWS} rows with ties),
    expired as materialized (select d.device_id, d.user_id, d.version,
        (select n.due_at is null from ${SCHEMA}.deliveries n where n.device_id = d.device_id
          and n.conversation_id = d.device_id and n.sequence = d.version and n.kind = 'expired') as is_finished
      from page d, lateral (select from users u where u.user_id = d.user_id and ${EXPIRED} offset 0) e),
    cleared as (update devices set ${CLEAR_PUSH}
      where device_id = any(array(select device_id from expired where is_finished))
        and (device_id, version) in (select device_id, version from expired)),
    queued as (insert into ${SCHEMA}.deliveries (${KEYS}, user_id, message_at, state, due_at, log)
      select device_id, device_id, version, 'expired', user_id, now(), 'waiting', now(), '[]'
      from expired where is_finished is null on conflict do nothing)
    select user_id from page order by user_id offset ${WALK_PAGE_ROWS - 1} limit 1`,
  isReplanned: true,
};

/** Queues the notices, and removes the registrations whose notification is finished. */
export function createExpiryWalk(database: Pick<Database, 'query'>): TableWalk {
  const visitPage = async (after: string): Promise<WalkPage> => {
    const [last] = await database.query(QUEUE, [after]);
    return { next: last && readText(last, 'user_id') };
  };
  return new TableWalk({ database, name: 'push devices', everyMs: EXPIRY_SCAN_MS, visitPage });
}

/** Returns undefined if the user has turned notifications off. Every client version displays the kind `notice`. */
export function buildExpiryNotice(recipient: Recipient, nowMs: number): PushMessage | undefined {
  const { settings, language, isGuest, isAppUser = false } = recipient;
  if (settings.level === 'none') return undefined;
  const strings = getStrings(language).push;
  const ownText = isGuest ? strings.guestSessionExpired : strings.sessionExpired;
  return {
    kind: 'notice',
    collapseId: NOTIFICATION_ID,
    // An application's user may never have opened its chat.
    isQuiet: isAppUser || nowMs < settings.snoozeUntilMs || isQuietTime(recipient, nowMs),
    lifeMs: 14 * DAY,
    badge: undefined,
    title: '',
    body: isAppUser ? strings.appSessionExpired : ownText,
    data: { notificationId: NOTIFICATION_ID },
  };
}
