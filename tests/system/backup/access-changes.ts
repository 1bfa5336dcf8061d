/** Rows for every table that can end access, and SQL that causes every kind of entry in the revocation log. */
import { SET_CANCELED } from '../../../services/team/scheduling/item-states.ts';

const ANA = `'00000000-0000-7000-8000-00000000000a'`;
const BOB = `'00000000-0000-7000-8000-00000000000b'`;
const CEM = `'00000000-0000-7000-8000-00000000000c'`;
const PAST = `'2020-01-01'`;

/** The durable tables without triggers, and the reason for each. */
export const NEVER_END_ACCESS: Readonly<Record<string, string>> = {
  'audit_head audit_log reports report_acts losses lost_files revocations revocation_span':
    'records',
  'backfills write_counters hold_shards import_records usage_samples user_words': 'bookkeeping',
  'calls keyed_requests sign_in_steps': 'a restore discards the rows',
  'sealing_keys push_keys': 'the rows never change',
  'key_packages keyed_devices': 'they follow the account key and the devices',
  media_uses: 'the log decides who can download a file',
  signup_requests: 'an applicant has no access',
  'custom_emoji media_quotas notification_settings user_data workspace_profile': 'preferences',
  'parley_events.groups parley_events.event_losses parley_events.statuses parley_events.recorded parley_webhooks.deliveries':
    'tokens and webhooks control access to events',
};

const addUser = (id: string, suspendedAt = 'null'): string =>
  `insert into users (user_id, username, password_hash, kind, display_name, search_text, profile_pic_url, status, status_text,
    reads_privacy, last_seen_privacy, created_at, updated_at, version, suspended_at)
  values (${id}, ${id}, 'a', 'person', '', '', '', 'online', '', 'all', 'all', ${PAST}, ${PAST}, 1, ${suspendedAt})`;
const addDevice = (id: string): string =>
  `insert into devices values (${id}, ${ANA}, '', '', ${PAST}, ${PAST}, null, 1)`;
const addSession = (id: string): string =>
  `insert into sessions values (${id}, ${ANA}, ${id}, 1, ${PAST}, 'infinity', 'infinity', ${PAST}, ${PAST})`;
const addFactor = (id: string): string =>
  `insert into factors values (${id}, ${ANA}, 'totp', null, 'a', 0, ${PAST})`;
const addApplication = (id: number): string =>
  `insert into applications values (${id}, 'app-${id}', 'a', 1, ${PAST}, ${PAST})`;

export const BEFORE_CHANGES: readonly string[] = [
  ...[addUser(ANA), addUser(BOB, PAST), addUser(CEM)],
  `update users set role = 'admin' where user_id = ${ANA}`,
  ...[ANA, BOB].flatMap((id) => [addDevice(id), addSession(id), addFactor(id)]),
  `update devices set push_provider = 'web', push_hash = 'a' where device_id = ${ANA}`,
  `insert into account_keys values (${ANA}, 'a', 'a', ${PAST})`,
  `insert into vault_entries values (${ANA}, 'device/b', 1, 'a', ${BOB}), (${ANA}, 'recovery', 1, 'a', null)`,
  `insert into recovery_codes values (${ANA}, 'a')`,
  `insert into user_mails values (${ANA}, 'a', 'a'), (${BOB}, 'b', 'b')`,
  `insert into provider_accounts (subject_hash, user_id, is_locked) values ('a', ${ANA}, false), ('b', ${BOB}, true), ('c', ${ANA}, false)`,
  `insert into service_tokens values (${ANA}, 'shop', 'a', 'server', ${PAST})`,
  `insert into bot_tokens values ('a', ${BOB}, ${BOB}, ${BOB}, 'bot', null, null, ${PAST})`,
  `insert into bot_urls values (${BOB}, 'a')`,
  `insert into signup_codes values ('a', 2, ${PAST}), ('b', 1, ${PAST}), ('c', 1, ${PAST})`,
  `insert into account_claims values (${BOB}, 'a')`,
  `insert into setup_codes values ('a', 'infinity')`,
  `insert into contacts values (${ANA}, 'a', 'a', ${PAST}, false, 0)`,
  ...[1, 2].map(addApplication),
  `insert into user_groups values (${ANA}, 'a', null, 'a', ${PAST}, ${PAST}), (${BOB}, 'b', null, 'b', ${PAST}, ${PAST})`,
  `insert into user_group_members values (${ANA}, ${ANA}), (${BOB}, ${ANA})`,
  `insert into holds values (${ANA}, 'usr', 'a', ${PAST})`,
  `insert into scheduled_items (user_id, item_id, kind, conversation_id, lane, encrypted, due_at, attempt_at)
    values (${ANA}, ${ANA}, 'message', ${ANA}, ${ANA}, 'a', ${PAST}, ${PAST}),
      (${ANA}, ${BOB}, 'reminder', ${ANA}, ${ANA}, null, ${PAST}, ${PAST})`,
  `insert into parley_webhooks.webhooks values (${ANA}, '', '{}', ${PAST}, 'a', null, null, 'a'), (${BOB}, '', '{}', ${PAST}, 'a', null, null, 'a')`,
];

/** The changes that an undo reverses exactly. */
export const REVERSIBLE_CHANGES: readonly string[] = [
  `update users set password_hash = 'b', role = '', suspended_at = now(), reads_privacy = 'none' where user_id = ${ANA}`,
  `update users set password_hash = 'c' where user_id = ${ANA}`,
  `update users set suspended_at = null, role = 'admin', role_changed_at = now(), external_sealed = 'b' where user_id = ${BOB}`,
  ...[addDevice(CEM), addSession(CEM), addFactor(CEM)],
  `update sessions set revoked_at = now() where session_id = ${BOB}`,
  `update sessions set expires_at = now() where session_id = ${ANA}`,
  `update devices set push_provider = '', push_hash = null where device_id = ${ANA}`,
  `update devices set push_provider = 'web', push_hash = 'c' where device_id = ${CEM}`,
  `delete from devices where device_id = ${BOB}`,
  `delete from factors where factor_id = ${BOB}`,
  `update factors set needs_password = true`,
  `delete from recovery_codes; insert into recovery_codes values (${ANA}, 'b')`,
  `update user_mails set address_hash = 'c', sealed = 'c' where user_id = ${ANA}`,
  `delete from user_mails where user_id = ${BOB}; insert into user_mails values (${BOB}, 'd', 'd')`,
  `delete from provider_accounts where subject_hash = 'c'`,
  `update provider_accounts set is_locked = not is_locked, signed_out_at = now()`,
  `insert into provider_accounts (subject_hash, user_id) values ('d', ${BOB})`,
  `update service_tokens set revoked_at = now()`,
  `insert into app_revocations values ('a', now()); update app_revocations set revoked_at = 'infinity'`,
  `update bot_tokens set session_id = ${CEM}; update bot_urls set sealed = 'b'`,
  `update signup_codes set revoked_at = now() where code_hash = 'b'; delete from signup_codes where code_hash = 'c'`,
  `update account_claims set revoked_at = now(), encrypted_email = null`,
  `update contacts set sealed = 'b'; insert into contacts values (${ANA}, 'b', 'b', now(), false, 1)`,
  `${addApplication(0)}; update applications set encrypted = 'b', version = 2 where application_id = 1`,
  `update applications set deleted_at = now() where application_id = 2`,
  `delete from user_groups where user_group_id = ${BOB}`,
  `delete from user_group_members; insert into user_group_members values (${ANA}, ${BOB})`,
  `delete from holds; insert into holds values (${BOB}, 'cnv', 'b', now())`,
  `insert into live_settings values ('historyMs', '1', now()); update live_settings set value = '2' where name = 'historyMs'`,
  `update parley_webhooks.webhooks set secret = 'b', former_secret = secret where webhook_id = ${ANA}`,
  `update parley_webhooks.webhooks set is_removed = true where webhook_id = ${BOB}`,
];

export const FINAL_CHANGES: readonly string[] = [
  `update sessions set renewed_count = 3 where session_id = ${ANA}`,
  `update account_keys set account_key = 'b'`,
  `update vault_entries set sealed = '', version = 2 where name = 'recovery'`,
  `update signup_codes set uses_left = 1 where code_hash = 'a'`,
  `delete from setup_codes`,
  `update scheduled_items set ${SET_CANCELED}`,
  `insert into identity_keys select replace(key_id, '-1', '-2'), kind, wrapped, public_key, now() from identity_keys`,
  addApplication(3),
  `update users set kind = 'deleted' where user_id = ${CEM};
    insert into erasures values (${CEM}, '', now(), false, 'chats', null, '[]', now(), now())`,
  `update erasures set messages = true`,
  `update media set state = 'gone', deleted_at = now()`,
];

/** Returns a sorted line for each row, with the columns that decide access. */
export const LIST_ACCESS: string = [
  `user_id, kind, password_hash, role, reads_privacy, external_sealed, kind <> 'deleted' and suspended_at is null from users`,
  'session_id, revoked_at, expires_at, renewed_count from sessions',
  'device_id, push_provider, push_hash from devices',
  'account_key from account_keys',
  "name, sealed from vault_entries where name <> 'rotate'",
  'factor_id, sealed, needs_password from factors',
  '* from recovery_codes',
  '* from user_mails',
  'subject_hash, is_locked, signed_out_at from provider_accounts',
  'token_id, revoked_at from service_tokens',
  '* from app_revocations',
  'session_id from bot_tokens',
  'sealed from bot_urls',
  'code_hash, uses_left, revoked_at from signup_codes',
  'encrypted_email, revoked_at from account_claims',
  'code_hash from setup_codes',
  'item_id from scheduled_items where attempt_at is not null',
  'key_id, wrapped from identity_keys',
  'pair_key, sealed from contacts',
  'name, encrypted, deleted_at from applications',
  'user_group_id from user_groups',
  '* from user_group_members',
  '* from holds',
  'name, value from live_settings where value is not null',
  'webhook_id, secret from parley_webhooks.webhooks where not is_removed',
  'user_id, messages from erasures',
  "media_id from media where state <> 'gone'",
]
  .map((query) => `select '${/ from (\S+)/.exec(query)?.[1]} ' || t::text from (select ${query}) t`)
  .join(' union all ')
  .concat(' order by 1');
