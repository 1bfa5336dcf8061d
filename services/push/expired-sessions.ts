/**
 * A device whose session has expired gets one last notification, and then loses its registration. The expiry triggers
 * the notification, so it reveals nothing about any message. A revoked session gets none.
 */
import { isQuietTime } from '../../core/quiet-time.ts';
import { DAY } from '../../core/units.ts';
import type { Database, Statement } from '../../platform/database/database.ts';
import { CLEAR_PUSH } from '../accounts/identity/adapters/push-columns.ts';
import type { PushMessage } from './contract.ts';
import { KEYS, SCHEMA } from './push-schema.ts';
import { EXPIRED, type Recipient } from './push-tables.ts';
import { getStrings } from '../../platform/i18n/strings.ts';

const NOTIFICATION_ID = 'session_expired';
const QUEUED_AT_ONCE = 1_000;
/** The device's version identifies the registration. */
const DELIVERY = `select from ${SCHEMA}.deliveries n where n.device_id = d.device_id
  and n.conversation_id = d.device_id and n.sequence = d.version and n.kind = 'expired'`;

const QUEUE: Statement = {
  name: 'push_queue_expired',
  text: `with expired as materialized (select d.device_id, d.user_id, d.version
      from devices d join users u using (user_id) where ${EXPIRED}),
    cleared as (update devices set ${CLEAR_PUSH} where (device_id, version) in (
      select device_id, version from expired d where exists (${DELIVERY} and n.due_at is null)))
    insert into ${SCHEMA}.deliveries (${KEYS}, user_id, message_at, state, due_at, log)
    select device_id, device_id, version, 'expired', user_id, now(), 'waiting', now(), '[]'
    from expired d where not exists (${DELIVERY}) limit ${QUEUED_AT_ONCE} on conflict do nothing`,
};

/** Also removes the registrations whose notification is finished. Concurrent calls are safe. */
export async function queueExpiryNotices(database: Pick<Database, 'query'>): Promise<void> {
  await database.query(QUEUE, []);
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
