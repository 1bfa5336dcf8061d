/**
 * Defines how a restore merges each durable table (docs/decisions/0078-restores-merge-the-database.md).
 *
 * The real table starts with the newest known rows. A rule can also read the temporary tables `base_NAME` and
 * `next_NAME`, which hold the backups before and after the restore point, and `returned`, which lists the erased accounts
 * that return. In the statements, `t` is the real table, `b` is the base and `n` is the next backup.
 */
import { HAS_IMPORTED_ID } from '../../../accounts/identity/invitations/pg-claims.ts';
import { INVITE_ID } from '../../../accounts/identity/invitations/pg-invite-queue.ts';
import { buildReplays } from './restore-database-replays.ts';
import { buildNotice } from './restore-report.ts';
import type { StandardRule } from '../../../../platform/service/tables.ts';
import { TABLES, type CustomMergedTable } from '../../../service-list.ts';

/** The times are SQL expressions. */
export interface RestorePoint {
  readonly at: string;
  /** Later than `at` if damage forced an older backup. Erasures up to this time are never undone. */
  readonly wantedAt: string;
  /** The time of the base backup. */
  readonly baseAt: string;
  /** The restored logs contain everything up to this time. */
  readonly startAt: string;
  /** The restored logs contain nothing after this time. */
  readonly endAt: string;
  readonly baseEpoch: number;
  /** True if the operator chose the time. Later edits are then undone, in addition to later deletions. */
  readonly undoesEdits: boolean;
  /** True if accounts and applications that were erased after the restore point stay erased. */
  readonly eraseAgain: boolean;
  /** True if a device that has refreshed its tokens since the backup stays signed in. */
  readonly keepSessions?: boolean | undefined;
}

interface MergedTable extends RestorePoint {
  readonly table: string;
  readonly base: string;
  readonly next: string;
  /** Returns the condition that two aliases have the same primary key. */
  readonly same: (one: string, other: string) => string;
}

interface MergeRule {
  readonly readsBackups: boolean;
  readonly build: (table: MergedTable) => readonly string[];
}

/** Keeps the newest rows, so that nothing that was revoked, used or recorded later is undone. */
function keepNewest(adjust: MergeRule['build'] = () => []): MergeRule {
  return { readsBackups: false, build: adjust };
}

function merge(build: MergeRule['build']): MergeRule {
  return { readsBackups: true, build };
}

/** restore-database-users.ts merges the table before the other rules run. */
const WITH_USERS = merge(() => []);

/** Keeps the newest rows, except that a returning account gets its rows from the last backup that has the account. */
function returnWithAccount(condition = 'true', owner = 'user_id'): MergeRule {
  return merge(({ table, base, next }) =>
    [base, next].map(
      (
        source,
      ) => `insert into ${table} select b.* from ${source} b join returned r on r.user_id = b.${owner}
        where r.is_from_next = ${source === next} and ${condition} on conflict do nothing`,
    ),
  );
}

/** Adds the next backup's rows to the base. If both have a row, the next backup wins when `prefersNext` holds. */
function combine({ base, next, same }: MergedTable, prefersNext: string): string[] {
  return [
    `delete from ${base} b using ${next} n where ${same('b', 'n')} and ${prefersNext}`,
    `insert into ${base} select * from ${next} on conflict do nothing`,
    `analyze ${base}`,
  ];
}

function insertMissing({ table, base }: MergedTable, condition = 'true'): string {
  return `insert into ${table} select * from ${base} b where ${condition} on conflict do nothing`;
}

function replaceRows(merged: MergedTable, condition: string): string[] {
  const { table, base, same, undoesEdits } = merged;
  return [
    `delete from ${base} b where not (${condition})`,
    `delete from ${table} t using ${base} b where ${same('t', 'b')} and ${undoesEdits}`,
    insertMissing(merged),
  ];
}

const HAS_ACCOUNT = `exists (select from users u where u.user_id = b.user_id and u.kind <> 'deleted')`;
const IS_TRUSTED = 'not r.is_locked';

/** The rows have no timestamp, so a change between the two backups is kept. */
function rewindUntimed(condition: string): MergeRule {
  return merge((merged) => [...combine(merged, 'true'), ...replaceRows(merged, condition)]);
}

const STANDARD_RULES: Readonly<Record<StandardRule, MergeRule>> = {
  keepNewest: keepNewest(),
  discard: keepNewest(({ table }) => [`delete from ${table}`]),
  rewind: rewindUntimed('true'),
  rewindPerUser: rewindUntimed(HAS_ACCOUNT),
};

const CUSTOM_RULES: Readonly<Record<CustomMergedTable, MergeRule>> = {
  users: WITH_USERS,
  erasures: WITH_USERS,

  sessions: keepNewest(({ startAt, keepSessions }) => [
    buildReplays(startAt).sessions,
    // A session that was used after the backup may also have been revoked, which the restored log does not record.
    `update sessions set (restored_count, is_kept) = (${keepSessions ? 'null, true' : 'refresh_count, null'})
      where revoked_at is null`,
  ]),
  account_claims: merge(mergeAccountClaims),
  signup_codes: keepNewest(stopInvitationEmails),
  applications: merge(mergeApplications),
  service_tokens: keepNewest(({ at }) => [
    buildNotice(
      'revokedTokens',
      '',
      `select name from service_tokens where created_at <= ${at} and revoked_at > ${at}`,
    ),
    buildNotice(
      'laterTokens',
      '',
      `select name from service_tokens where created_at > ${at} and revoked_at is null`,
    ),
  ]),
  factors: returnWithAccount(IS_TRUSTED),
  // The provider may have replaced a refresh token or disabled a user since the backup, so every check is due.
  provider_accounts: merge((merged) => [
    ...returnWithAccount(IS_TRUSTED).build(merged),
    'update provider_accounts set is_grant_in_doubt = true where encrypted_grant is not null',
    'update provider_accounts set check_due_at = now() where check_due_at > now()',
  ]),
  user_mails: returnWithAccount(
    `${IS_TRUSTED} and not exists (select from user_mails t where t.address_hash = b.address_hash)`,
  ),
  account_keys: returnWithAccount(IS_TRUSTED),
  vault_entries: returnWithAccount(`${IS_TRUSTED} and b.device_id is null`),
  contacts: merge((merged) => [
    ...returnWithAccount('true', 'owner_id').build(merged),
    buildReplays(merged.startAt).contacts,
  ]),

  // This restore checks every file again, and replaces the result of an earlier attempt.
  losses: keepNewest(({ endAt }) => [
    `delete from losses where accepted_at is null and (kind = 'files' or (kind = 'restore' and recorded_at > ${endAt}))`,
  ]),
  holds: merge((merged) => [
    ...combine(merged, 'true'),
    ...(['usr', 'cnv'] as const).map((kind) =>
      buildNotice(
        kind === 'usr' ? 'returnedUserHolds' : 'returnedConversationHolds',
        kind,
        `${insertMissing(merged, `(kind = 'usr') = ${kind === 'usr'} and added_at <= ${merged.endAt}`)} returning held_id`,
      ),
    ),
  ]),

  live_settings: merge(mergeSettings),
  notification_settings: merge((merged) => [
    ...combine(merged, 'true'),
    // A later unsubscribe stays in effect.
    `update ${merged.base} b set email_off = true from ${merged.table} t where ${merged.same('t', 'b')} and t.email_off`,
    ...replaceRows(merged, HAS_ACCOUNT),
  ]),
  custom_emoji: merge((merged) => [
    ...combine(merged, `n.created_at <= ${merged.at}`),
    ...replaceRows(merged, `${HAS_ACCOUNT} and b.created_at <= ${merged.endAt}`),
  ]),
  user_groups: merge(mergeUserGroups),
  user_group_members: merge(mergeUserGroupMembers),
  user_data: merge((merged) => [
    ...combine(merged, `to_timestamp(n.revision / 1e3) <= ${merged.at}`),
    `delete from base_user_data b using user_data t where ${merged.same('b', 't')} and b.encrypted = t.encrypted`,
    // Devices request the records above the last revision that they saw.
    `update base_user_data b set revision = f.place + greatest((extract(epoch from now()) * 1000)::bigint,
        (select max(revision) from user_data t where t.user_id = b.user_id))
      from (select *, row_number() over (partition by user_id order by revision) as place from base_user_data) f
      where ${merged.same('b', 'f')}`,
    ...replaceRows(merged, HAS_ACCOUNT),
  ]),
  scheduled_items: merge(mergeScheduledItems),
  media: merge(mergeMedia),
  media_uses: merge((merged) => [
    ...combine(merged, `n.created_at <= ${merged.at}`),
    `delete from media_uses t using base_media_uses b where ${merged.same('t', 'b')}
      and (t.after_sequence, t.sequence, t.message_id) is distinct from (b.after_sequence, b.sequence, b.message_id)`,
    // The collector compares these references with the restored log, and removes the files of messages that are gone.
    `update base_media_uses set check_at = now()`,
    insertMissing(merged, 'exists (select from media m where m.media_id = b.media_id)'),
    // Senders can resend the messages that the log lacks, and the file store may have the only copy of their files.
    `update media_uses set check_at = now() + interval '7 days' where created_at > ${merged.startAt}`,
  ]),

  'parley_webhooks.webhooks': merge(mergeWebhooks),
  'parley_webhooks.deliveries': keepNewest(({ table, endAt }) => [
    // These events describe discarded rows, and new events can have the same IDs.
    `delete from ${table} where event_at > ${endAt} and topic not in ('action-events', 'media-events', 'user-status-updates')`,
  ]),
  'parley_events.groups': merge((merged) => [
    ...combine(merged, 'true'),
    // A position from after another restore is an index in a different log.
    `delete from ${merged.table} where epoch > ${merged.baseEpoch} and name in (select name from base_groups)`,
    insertMissing(merged),
  ]),
  // The rule for `media` reads the backups of this table.
  'parley_events.recorded': merge(({ table }) => [
    // Old events expire, so a consumer's position can be above every remaining number.
    `select setval(s, greatest(nextval(s), (select max(position) from parley_events.groups where epoch = 0)))
      from pg_get_serial_sequence('${table}', 'number') s`,
  ]),
};

/** The rules run in this order, so a table must follow the tables that it references. */
export const MERGE_RULES: typeof CUSTOM_RULES = {
  ...CUSTOM_RULES,
  ...Object.fromEntries(
    [...TABLES].flatMap(([name, { restore }]) =>
      restore === 'custom' || restore === 'reset' || typeof restore === 'function'
        ? []
        : [[name, STANDARD_RULES[restore]] as const],
    ),
  ),
};

/**
 * A returning account gets its invitation address back, but not its confirmation or links. The links of 0.3.0 survive an
 * erasure, and the erased row may have been the only record of their revocation.
 */
function mergeAccountClaims(merged: MergedTable): string[] {
  return [
    ...[merged.base, merged.next].map(
      (table) => `update ${table} set mailed_at = null, mail_error = '', sending_until = null,
        mail_due_at = null, is_confirmed = false`,
    ),
    ...returnWithAccount(IS_TRUSTED).build(merged),
    // An empty address keeps a later import from restoring an untrusted one.
    `insert into account_claims (user_id, encrypted_email, old_codes_ended)
      select user_id, case when is_locked then ''::bytea end, true from returned as users
      where ${HAS_IMPORTED_ID} or user_id in (select user_id from account_claims)
      on conflict (user_id) do update set old_codes_ended = true`,
    `update account_claims set revoked_at = now() where revoked_at is null
      and user_id in (select user_id from returned where is_invitation_revoked)`,
  ];
}

/** An invitation that is queued in a backup may have been revoked since, so an admin must send it again. */
function stopInvitationEmails(): string[] {
  const stop = `mail_due_at = null, mail_error = 'restored',
    mail_explanation = 'a restore stopped this email: send the invitation again, or revoke it'`;
  const stopCodes = `update signup_codes set ${stop}, encrypted_content = null where mail_due_at is not null`;
  return [
    // Version 0.5.0 has a separate queue for imported users.
    `update account_claims set ${stop} where mail_due_at is not null returning user_id`,
    `${stopCodes} and user_id is not null returning user_id`,
  ]
    .map((query) => buildNotice('unsentClaims', 'usr', query))
    .concat(buildNotice('unsentInvites', '', `${stopCodes} returning ${INVITE_ID}`));
}

/** Settings control access, so they keep their newest values. An application that was deleted later returns with its users. */
function mergeApplications(merged: MergedTable): string[] {
  const { at, wantedAt, startAt, eraseAgain } = merged;
  const rename = (table: string, condition: string): string =>
    `update ${table} b set name = left(name, 53) || '-' || application_id where ${condition} and exists
      (select from applications t where t.name = b.name and t.deleted_at is null and not (${merged.same('t', 'b')}))`;
  const returns = `deleted_at > ${wantedAt} and created_at <= ${at} and ${!eraseAgain}`;
  return [
    ...combine(merged, 'true'),
    rename(merged.base, 'deleted_at is null'),
    insertMissing(merged),
    rename('applications', returns),
    buildNotice(
      'returnedApplications',
      '',
      `update applications set deleted_at = null where ${returns} returning name`,
    ),
    // The restored logs can contain the conversations of a deleted application and the memberships of dismissed staff.
    `update applications set cleanup_at = now() where changed_at > ${startAt}`,
  ];
}

/** Without this rule, a mistaken retention period would delete the restored messages again. */
function mergeSettings(merged: MergedTable): string[] {
  const value = '(select value from base_live_settings b where b.name = t.name)';
  return [
    `delete from next_live_settings where set_at > ${merged.at}`,
    ...combine(merged, 'true'),
    insertMissing(merged),
    buildNotice(
      'rewoundSettings',
      '',
      `update live_settings t set value = ${value}, set_at = now()
        where ${merged.undoesEdits} and value is distinct from ${value} returning name`,
    ),
  ];
}

/** A group does not return, or get its old handle back, if a user or another group now has that handle. */
function mergeUserGroups(merged: MergedTable): string[] {
  const { at, endAt, undoesEdits, same } = merged;
  const isFree = `not exists (select from users where username_key = b.handle_key)
    and not exists (select from user_groups o where o.handle_key = b.handle_key and not (${same('o', 'b')}))`;
  return [
    ...combine(merged, `n.updated_at <= ${at}`),
    `delete from base_user_groups where created_at > ${endAt}`,
    `create temp table rewound_user_groups on commit drop as select user_group_id from base_user_groups b
      where ${undoesEdits} or not exists (select from user_groups t where ${same('t', 'b')})`,
    // The two backups can have different groups with the same handle.
    `update user_groups t set handle_key = b.handle_key, sso_key = b.sso_key, encrypted = b.encrypted, updated_at = now()
      from (select distinct on (handle_key) * from base_user_groups order by handle_key, updated_at desc) b
      where ${same('t', 'b')} and ${undoesEdits} and ${isFree}`,
    insertMissing(merged, isFree),
  ];
}

/** A group gets its members from the backup that supplied its row. A returning account rejoins its groups. */
function mergeUserGroupMembers(merged: MergedTable): string[] {
  const isFromNext = `user_group_id in
    (select user_group_id from base_user_groups join next_user_groups using (user_group_id, updated_at))`;
  const isRewound = 'user_group_id in (table rewound_user_groups)';
  const hasReturned = 'user_id in (select user_id from returned)';
  return [
    `delete from ${merged.base} where ${isFromNext} and not ${hasReturned}`,
    `insert into ${merged.base} select * from ${merged.next} where ${isFromNext} on conflict do nothing`,
    `delete from user_group_members where ${isRewound}`,
    insertMissing(
      merged,
      `(${isRewound} or ${hasReturned}) and ${HAS_ACCOUNT} and user_group_id in (select user_group_id from user_groups)`,
    ),
  ];
}

function mergeMedia(merged: MergedTable): string[] {
  const { at, baseAt, endAt } = merged;
  const events = '(table next_recorded union all table parley_events.recorded) e';
  return [
    ...combine(merged, `n.state <> 'gone'`),
    `update base_media b set state = 'gone' from ${events}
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
      `b.held or not exists (select from erasures e where e.user_id = b.uploader_id)
        or exists (select from base_media_uses u where u.media_id = b.media_id)
        or exists (select from next_media_uses u where u.media_id = b.media_id)`,
    ),
    buildNotice(
      'lostFiles',
      'med',
      `select subject from ${events} where topic = 'media-events'
          and not exists (select from media where media_id = subject and state <> 'gone')
          and not exists (select from base_media where media_id = subject)
        group by subject having bool_or(type = 'media_uploaded' and happened_at <= ${at})
          and min(happened_at) filter (where type = 'media_deleted') > ${at}`,
    ),
  ];
}

/**
 * Only the log knows whether it contains an item that was claimed near the restore point. Each item that may be missing is
 * therefore proposed again with its original `client_seq`, in the original order, and the log discards duplicates.
 */
function mergeScheduledItems(merged: MergedTable): string[] {
  const { at, startAt, endAt, same } = merged;
  const claimedAt = 'to_timestamp(t.client_seq / 1e6)';
  const isOpen = (alias: string): string => `${alias}.state not in ('sent', 'canceled')`;
  // A negative number marks a repeat. The early attempt time puts repeats before every new claim.
  const repeat = `state = 'pending', failure = null, client_seq = -t.client_seq, attempt_at = to_timestamp(t.client_seq / 1e6 - 1e9)`;
  const content = 'encrypted = b.encrypted, media_ids = b.media_ids, session_id = b.session_id';
  const tables = ['scheduled_items', 'next_scheduled_items', 'base_scheduled_items'];
  const suspend = `state = 'failed', failure = null, attempt_at = null, client_seq = 0`;
  return [
    // A message that was sent while a backup ran still has its content.
    ...tables.map(
      (table) => `update ${table} t set ${repeat}
        where state = 'sending' or (state = 'sent' and encrypted is not null and created_at <= ${endAt})`,
    ),
    // These rows were pruned or erased, so nothing records whether they were sent or canceled.
    ...tables.slice(1).flatMap((base) => [
      buildNotice(
        'unsentScheduled',
        '',
        `update ${base} b set ${suspend} where state = 'pending' and client_seq >= 0 and ${HAS_ACCOUNT}
          and (kind = 'message' or due_at <= ${endAt}) and not exists (select from scheduled_items t where ${same('t', 'b')})
          returning item_id`,
      ),
      insertMissing({ ...merged, base }, HAS_ACCOUNT),
    ]),
    // An earlier restore may have reopened or renumbered an item that these logs contain.
    ...tables.slice(1).map(
      (
        table,
      ) => `update scheduled_items t set state = 'sent', client_seq = b.client_seq, version = b.version,
          attempt_at = null, encrypted = null, failure = null, media_ids = '{}', session_id = null
        from ${table} b where ${same('t', 'b')} and b.state = 'sent' and t.client_seq <> b.client_seq`,
    ),
    ...combine(merged, isOpen('n')),
    `update scheduled_items t set ${repeat}, ${content} from base_scheduled_items b
      where ${same('t', 'b')} and t.state = 'sent' and ${isOpen('b')} and t.version = b.version`,
    `update scheduled_items t set ${repeat} where ${claimedAt} > ${startAt} and state = 'sent' and kind = 'reminder'`,
    `update scheduled_items t set state = 'pending', failure = null, attempt_at = due_at
      where ${claimedAt} > ${endAt} and state = 'failed'`,
    // The author canceled or replaced this text, so it returns without being sent.
    buildNotice(
      'unsentScheduled',
      '',
      `update scheduled_items t set ${suspend}, ${content}, version = t.version + 1 from base_scheduled_items b
        where ${same('t', 'b')} and not ${isOpen('t')} and ${isOpen('b')} and (t.client_seq = 0 or ${claimedAt} > ${at})
        returning t.item_id`,
    ),
    buildNotice(
      'lostScheduled',
      '',
      `select item_id from scheduled_items t
        where state = 'sent' and kind = 'message' and created_at <= ${at} and ${claimedAt} > ${at}`,
    ),
  ];
}

/** A webhook may have been removed because its receiver is no longer trusted, so it returns paused. */
function mergeWebhooks(merged: MergedTable): string[] {
  const { table, at, endAt } = merged;
  const pause = `paused_at = now(), pause_reason = 'it was removed, and a restore brought it back'`;
  return [
    ...combine(merged, 'not n.is_removed'),
    `delete from base_webhooks where is_removed or created_at > ${endAt}`,
    `update base_webhooks set is_removed = true`,
    insertMissing(merged),
    buildNotice(
      'pausedWebhooks',
      'whk',
      `update ${table} set is_removed = false, ${pause}
        where is_removed and webhook_id in (select webhook_id from base_webhooks) returning webhook_id`,
    ),
    buildNotice(
      'laterWebhooks',
      'whk',
      `select webhook_id from ${table} where created_at > ${at} and not is_removed`,
    ),
  ];
}
