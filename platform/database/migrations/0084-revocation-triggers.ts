import type { Migration } from '../migrate.ts';

/** A trigger's kind, its event, its condition, and the columns that it records besides the key. */
type Trigger = readonly [kind: string, event: string, when: string, columns: string];

interface WatchedTable {
  readonly key: string;
  /** The column of the user whose erasure removes the recorded values, and stops the recording. */
  readonly owner?: string;
  readonly triggers: readonly Trigger[];
}

function onChange(kind: string, watched: string, more = ''): Trigger {
  const list = (row: string): string => watched.replaceAll(/\w+/g, `${row}.$&`);
  const when = `(${list('old')}) is distinct from (${list('new')})`;
  return [kind, `update of ${watched}`, when, more === '' ? watched : `${watched},${more}`];
}

const SESSION = `user_id,device_id,refresh_count,rotated_at,refresh_expires_at,expires_at,created_at,last_seen_at,is_long`;
const PUSH =
  'push_provider,push_preview,push_sealed,push_hash,push_session_id,push_session_version,version';
const DEVICE = `user_id,name,platform,sealed,external_key,created_at,updated_at,${PUSH}`;
const FACTOR = 'user_id,kind,key_hash,sealed,counter,created_at,needs_password';
const LINK = 'user_id,is_locked,lock_cause,limited_since,encrypted_grant';
const CLAIM = 'revoked_at,old_codes_ended,encrypted_email';
const APPLICATION = 'name,encrypted,version,created_at,changed_at';
const CONTACT = 'sealed,changed_at,is_over';

// biome-ignore format: one line for each trigger
const WATCHED: Readonly<Record<string, WatchedTable>> = {
  users: { key: 'user_id', owner: 'user_id', triggers: [
    onChange('password.changed', 'password_hash'),
    ['account.disabled', 'update of suspended_at', 'old.suspended_at is null and new.suspended_at is not null', 'suspended_at'],
    ['account.enabled', 'update of suspended_at', 'old.suspended_at is not null and new.suspended_at is null', 'suspended_at,enabled_at'],
    ['admin.demoted', 'update of role', "old.role = 'admin' and new.role <> 'admin'", 'role'],
    ['admin.promoted', 'update of role', "old.role <> 'admin' and new.role = 'admin'", 'role'],
    onChange('app-role.changed', 'role_changed_at', 'external_sealed'),
    onChange('privacy.changed', 'reads_privacy,last_seen_privacy,hides_time_zone'),
    ['account.disabled', 'insert', 'new.suspended_at is not null and new.external_key is not null', 'suspended_at'],
  ] },
  sessions: { key: 'session_id', owner: 'user_id', triggers: [
    ['session.started', 'insert', 'true', SESSION],
    onChange('session.revoked', 'revoked_at,is_signed_out', 'keeps_scheduled'),
    onChange('session.expired', 'expires_at'),
    onChange('session.renewed', 'renewed_count'),
  ] },
  devices: { key: 'device_id', owner: 'user_id', triggers: [
    ['device.added', 'insert', 'true', DEVICE],
    ['device.removed', 'delete', 'true', DEVICE],
    ['push.added', 'update of push_hash', 'old.push_hash is null and new.push_hash is not null', PUSH],
    ['push.removed', 'update of push_hash', 'old.push_hash is not null and new.push_hash is distinct from old.push_hash', PUSH],
  ] },
  account_keys: { key: 'user_id', owner: 'user_id', triggers: [
    onChange('account-key.replaced', 'account_key', 'last_package,since_at'),
  ] },
  vault_entries: { key: 'user_id,name', owner: 'user_id', triggers: [
    ['device-key.removed', 'delete', "old.name like 'device/%'", 'version,sealed,device_id'],
    // A rotation encrypts the entry again in another format, for the same recovery key.
    ['recovery-key.replaced', 'update of sealed', `new.name = 'recovery' and old.sealed <> new.sealed
      and substring(new.sealed for 1) in ('', decode('01', 'hex'))`, 'version,sealed'],
  ] },
  factors: { key: 'factor_id', owner: 'user_id', triggers: [
    ['factor.added', 'insert', 'true', FACTOR],
    ['factor.removed', 'delete', 'true', FACTOR],
    onChange('factor.changed', 'needs_password'),
  ] },
  recovery_codes: { key: 'user_id,code_hash', owner: 'user_id', triggers: [
    ['recovery-code.added', 'insert', 'true', ''],
    ['recovery-code.ended', 'delete', 'true', ''],
  ] },
  user_mails: { key: 'user_id', owner: 'user_id', triggers: [
    ['email.added', 'insert', 'true', 'address_hash,sealed'],
    onChange('email.changed', 'address_hash', 'sealed'),
    ['email.removed', 'delete', 'true', 'address_hash,sealed'],
  ] },
  provider_accounts: { key: 'subject_hash', owner: 'user_id', triggers: [
    ['sso.linked', 'insert', 'true', LINK],
    ['sso.unlinked', 'delete', 'true', LINK],
    ['sso.locked', 'update of is_locked', 'new.is_locked and not old.is_locked', LINK],
    ['sso.unlocked', 'update of is_locked', 'old.is_locked and not new.is_locked', LINK],
    onChange('sso.signed-out', 'signed_out_at'),
  ] },
  service_tokens: { key: 'token_id', triggers: [onChange('token.revoked', 'revoked_at')] },
  app_revocations: { key: 'external_key', triggers: [
    ['jwt.revoked', 'insert', 'true', 'revoked_at'],
    onChange('jwt.revoked', 'revoked_at'),
  ] },
  bot_tokens: { key: 'token_hash', owner: 'user_id', triggers: [
    onChange('bot-token.changed', 'session_id,creator_id,is_disconnected'),
  ] },
  bot_urls: { key: 'user_id', owner: 'user_id', triggers: [
    ['bot-url.changed', 'insert or delete', 'true', 'sealed,created_by,attributed_at'],
    onChange('bot-url.changed', 'sealed', 'created_by,attributed_at'),
  ] },
  signup_codes: { key: 'code_hash', owner: 'user_id', triggers: [
    onChange('invitation.revoked', 'revoked_at'),
    ['invitation.revoked', 'delete', 'old.revoked_at is null and old.uses_left > 0', 'uses,uses_left,created_at,created_by,expires_at,user_id,is_mailed'],
    onChange('invitation.used', 'uses_left'),
  ] },
  account_claims: { key: 'user_id', owner: 'user_id', triggers: [
    ['claim.changed', 'insert', 'new.old_codes_ended', CLAIM],
    onChange('claim.changed', CLAIM, 'email_hash,is_confirmed'),
  ] },
  setup_codes: { key: 'code_hash', triggers: [['setup-link.ended', 'delete', 'old.expires_at > now()', 'expires_at']] },
  identity_keys: { key: 'key_id', triggers: [
    ['signing-key.rotated', 'insert', "new.key_id not like '%-1'", 'kind,wrapped,public_key,created_at'],
  ] },
  contacts: { key: 'owner_id,pair_key', owner: 'owner_id', triggers: [
    ['contact.changed', 'insert', 'true', `${CONTACT},untold`],
    onChange('contact.changed', CONTACT),
  ] },
  applications: { key: 'application_id', triggers: [
    ['application.created', 'insert', 'new.application_id <> 0', APPLICATION],
    ['application.changed', 'insert', 'new.application_id = 0', APPLICATION],
    ['application.changed', 'update of version', 'old.version <> new.version and new.deleted_at is null', 'encrypted,version,changed_at'],
    onChange('application.deleted', 'deleted_at', 'encrypted,version,changed_at'),
  ] },
  user_groups: { key: 'user_group_id', triggers: [['user-group.deleted', 'delete', 'true', '']] },
  user_group_members: { key: 'user_group_id,user_id', owner: 'user_id', triggers: [
    ['user-group.joined', 'insert', 'true', ''],
    ['user-group.left', 'delete', 'true', ''],
  ] },
  media: { key: 'media_id', triggers: [onChange('file.deleted', 'deleted_at', 'state,held')] },
  erasures: { key: 'user_id', triggers: [
    ['account.erased', 'insert', 'true', 'asked_by,asked_at,messages,stage,parts,due_at,ends_at,is_spammer'],
    onChange('erasure.extended', 'messages,is_spammer'),
  ] },
  holds: { key: 'held_id', triggers: [
    ['hold.added', 'insert', 'true', 'kind,sealed,added_at'],
    ['hold.lifted', 'delete', 'true', 'kind,sealed,added_at'],
  ] },
  scheduled_items: { key: 'user_id,item_id', owner: 'user_id', triggers: [
    ['scheduled-message.canceled', 'update of state', "new.kind = 'message' and old.state <> 'canceled' and new.state = 'canceled'", 'state,client_seq'],
    ['reminder.canceled', 'update of state', "new.kind = 'reminder' and old.state <> 'canceled' and new.state = 'canceled'", 'state,client_seq'],
  ] },
  live_settings: { key: 'name', triggers: [
    ['setting.changed', 'insert', 'true', 'value,set_at'],
    onChange('setting.changed', 'value', 'set_at'),
  ] },
};

/** `pg_restore --data-only` inserts rows with an empty search path. They are not changes, and it copies the log too. */
const IS_NOT_LOADING = "pg_catalog.current_schemas(false) <> '{}'";
const IS_LOGGED = `${IS_NOT_LOADING} and current_setting('parley.skip_revocations', true) is distinct from 'on'`;

const TRIGGERS = Object.entries(WATCHED).flatMap(([table, { key, owner = '', triggers }]) =>
  triggers.map(
    ([kind, event, when, columns], i) =>
      `create trigger parley_revocation_${i + 1} after ${event} on ${table} for each row
        when (${event.startsWith('insert') ? `${IS_NOT_LOADING} and ${when}` : when})
        execute function parley_revocation_trigger('${kind}', '${key}', '${owner}', '${columns}');`,
  ),
);

/**
 * Records each change that ends access, or gives it back, in the revocation log. Triggers also cover older nodes. The
 * new columns mark the changes that a trigger cannot recognize:
 * an encrypted role, a deletion by the file's owner, and the refresh tokens that a password change invalidates.
 *
 * An erasure's cleanup is not recorded, because the entries would keep the erased values. The sign-ins of application
 * users are not recorded either, because their application signs them in again.
 *
 * A token refresh, and a new account that SSO or an application could create again, only add a row to a queue.
 */
export const REVOCATION_TRIGGERS: Migration = {
  number: 84,
  name: 'revocation triggers',
  sql: `
    alter table users add column role_changed_at timestamptz;
    alter table sessions add column renewed_count integer;
    alter table media add column deleted_at timestamptz;

    create or replace function parley_encode_id(prefix text, id text) returns text language plpgsql immutable strict as $$
    declare
      bits bit(130) := B'00' || ('x' || replace(id, '-', ''))::bit(128);
      encoded text := prefix || '_';
    begin
      for i in 0..25 loop
        encoded := encoded || substr('0123456789abcdefghjkmnpqrstvwxyz', substring(bits from i * 5 + 1 for 5)::bit(5)::int + 1, 1);
      end loop;
      return encoded;
    end $$;

    create or replace function parley_pick_columns(image jsonb, columns text) returns jsonb language plpgsql immutable strict
      as $$ begin
        return (select coalesce(jsonb_object_agg(name, image -> name), '{}') from unnest(string_to_array(columns, ',')) name);
      end $$;

    create or replace function parley_record_revocation(arguments text[], old_row jsonb, new_row jsonb) returns void
    language plpgsql as $$
    declare
      entry_kind text := arguments[0];
      image jsonb := coalesce(new_row, old_row);
      owner_id uuid := image ->> arguments[2];
    begin
      if current_setting('parley.skip_revocations', true) = 'on' or exists (select from users u where u.user_id = owner_id
          and ((u.kind = 'deleted' and entry_kind <> 'session.revoked')
            or (u.external_key is not null and entry_kind in ('session.started', 'device.added')))) then
        return;
      end if;
      if entry_kind = 'account.disabled' then
        -- An undo must enable an account that was created disabled, and not delete it.
        old_row := coalesce(old_row, '{}');
      end if;
      insert into revocations (source, kind, subject, detail, user_id, secrets) values ('accounts', entry_kind,
        jsonb_strip_nulls(jsonb_build_object(
          'userId', parley_encode_id('usr', coalesce(owner_id::text, image ->> 'user_id',
            case when image ->> 'kind' = 'usr' then image ->> 'held_id' end)),
          'conversationId', parley_encode_id('cnv', case when image ->> 'kind' = 'cnv' then image ->> 'held_id' end),
          'sessionId', parley_encode_id('ses', image ->> 'session_id'),
          'deviceId', parley_encode_id('dev', image ->> 'device_id'),
          'mediaId', parley_encode_id('med', image ->> 'media_id'),
          'webhookId', parley_encode_id('whk', image ->> 'webhook_id'),
          'userGroupId', parley_encode_id('ugr', image ->> 'user_group_id'),
          'tokenId', image ->> 'token_id',
          'applicationId', nullif(coalesce(image ->> 'application_id', image ->> 'application'), '0'),
          'setting', case when entry_kind = 'setting.changed' then image ->> 'name' end)),
        jsonb_build_object('transaction', txid_current() || '@' || extract(epoch from now())),
        owner_id,
        jsonb_build_object('key', parley_pick_columns(image, arguments[1]),
          'before', parley_pick_columns(old_row, arguments[3]), 'after', parley_pick_columns(new_row, arguments[3])));
    end $$;

    create or replace function parley_revocation_trigger() returns trigger language plpgsql as $$ begin
      perform parley_record_revocation(tg_argv, to_jsonb(old), to_jsonb(new));
      return null;
    end $$;

    ${TRIGGERS.join('\n')}

    create or replace function parley_queue_refresh() returns trigger language plpgsql as $$ begin
      insert into refreshed_sessions values (new.session_id, new.refresh_count, new.key_generation)
        on conflict (session_id) do update
        set (refresh_count, key_generation, queued_at) = (new.refresh_count, new.key_generation, now());
      return null;
    end $$;
    create trigger parley_queue_refresh after update of refresh_count on sessions for each row
      when (${IS_LOGGED}) execute function parley_queue_refresh();

    create or replace function parley_queue_account() returns trigger language plpgsql as $$ begin
      insert into created_accounts values (new.user_id) on conflict do nothing;
      return null;
    end $$;
    create trigger parley_queue_account after insert on users for each row
      when (new.external_key is not null and ${IS_LOGGED}) execute function parley_queue_account();
    create trigger parley_queue_account after insert on provider_accounts for each row
      when (${IS_LOGGED}) execute function parley_queue_account();
  `,
};
