/**
 * Declares where each column of a table that names users appears in a user's own export, or why it does not. When you
 * add such a table or column, export it with `exportUser` (platform/service/README.md), or add it here under a reason.
 */

const OMITTED = {
  secret: 'A credential, a private key or its hash. The export is not encrypted.',
  lookup: 'An ID, keyed hash or search index that only locates exported data.',
  internal: 'A version, lease, counter or flag of the server, which says nothing about the user.',
  legacy: 'Holds only values that are exported from another column, or that older versions wrote.',
  copy: 'A copy of exported data, for delivery or queries.',
  transient: 'Work in progress, which expires within hours or days.',
  others: 'Describes or identifies another person, such as a reporter, a moderator or an invitee.',
  legal: 'Holds are invisible to users, and an erased account has no export.',
  workspace:
    'Belongs to a bot or to the workspace. The export has the audit entry of its creation.',
} as const;

/** A path in `account.json`. Arrays have no index. */
type ExportPath = `.${string}`;
type Reason = keyof typeof OMITTED;

/** Lists columns, separated by spaces. A single reason covers a whole table. */
type Coverage = Reason | Readonly<Partial<Record<Reason | ExportPath, string>>>;

const PERSONAL_DATA: Readonly<Record<string, Coverage>> = {
  users: {
    '.user.userId': 'user_id',
    '.user.kind': 'kind',
    '.user.displayName': 'sealed',
    '.user.title': 'details_sealed',
    '.user.pictureMediaId': 'picture_media_id',
    '.user.privacy.reads': 'reads_privacy',
    '.user.privacy.lastSeen': 'last_seen_privacy',
    '.user.timeZoneHidden': 'hides_time_zone',
    '.user.quietHours': 'quiet_hours',
    '.user.role': 'role',
    '.user.createTimeMs': 'created_at',
    '.user.updateTimeMs': 'updated_at',
    '.user.lastSeenTimeMs': 'last_seen_at',
    '.presence': 'status',
    '.disableTimeMs': 'suspended_at',
    '.externalId': 'external_sealed',
    secret: 'password_hash',
    legacy: 'username display_name search_text profile_pic_url status_text',
    lookup: 'username_key beginnings external_key terms terms_nonce',
    internal:
      'version is_username_chosen awaits_channels skipped_channels was_app_user enabled_at role_changed_at',
    workspace: 'commands',
  },
  user_mails: { '.email': 'sealed', lookup: 'user_id address_hash' },
  user_words: 'lookup',
  account_claims: {
    '.invitation.email': 'encrypted_email',
    '.invitation.state': 'revoked_at mail_error',
    '.invitation.mailTimeMs': 'mailed_at',
    lookup: 'user_id email_hash source_hash',
    internal: 'old_codes_ended is_confirmed',
    transient:
      'sending_until mail_due_at mail_deferrals mail_language mail_workspace mail_explanation',
  },
  factors: {
    '.signIn.factors.name': 'sealed',
    '.signIn.factors.kind': 'kind',
    '.signIn.factors.createTimeMs': 'created_at',
    '.signIn.factors.useTimeMs': 'used_at',
    lookup: 'factor_id user_id key_hash',
    internal: 'counter needs_password',
  },
  recovery_codes: 'secret',
  provider_accounts: {
    '.signIn.sso': 'user_id',
    '.signIn.sso.profile': 'encrypted_profile',
    '.signIn.sso.lockTimeMs': 'locked_at',
    '.signIn.sso.lockCause': 'lock_cause',
    secret: 'encrypted_grant',
    lookup: 'subject_hash',
    internal:
      'is_grant_in_doubt is_legacy is_locked check_due_at checked_at check_error limited_since signed_out_at',
  },
  sign_in_steps: 'secret',
  devices: {
    '.devices.deviceId': 'device_id',
    '.devices.name': 'sealed',
    '.devices.createTimeMs': 'created_at',
    '.devices.updateTimeMs': 'updated_at',
    '.devices.lastSeenTimeMs': 'last_seen_at',
    '.devices.push.provider': 'push_provider',
    '.devices.push.preview': 'push_preview',
    secret: 'push_token push_sealed push_hash',
    legacy: 'name platform',
    lookup: 'user_id external_key push_session_id',
    internal: 'version push_session_version',
  },
  sessions: {
    '.sessions.sessionId': 'session_id',
    '.sessions.deviceId': 'device_id',
    '.sessions.createTimeMs': 'created_at',
    '.sessions.lastSeenTimeMs': 'last_seen_at',
    // The audit log has each sign-in, confirmation and sign-out, also of the sessions that have ended.
    '.log.act': 'revoked_at is_signed_out confirmed_at',
    lookup: 'user_id',
    internal: `refresh_count rotated_at refresh_expires_at expires_at announced_at export_link_used key_generation
      is_long restored_count keeps_scheduled reused_count reuse_streak is_kept renewed_count`,
  },
  account_keys: {
    '.encryption.publicKey': 'account_key',
    '.encryption.sinceTimeMs': 'since_at',
    lookup: 'user_id',
    internal: 'last_package',
  },
  key_packages: 'internal',
  keyed_devices: 'internal',
  vault_entries: 'secret',
  contacts: {
    '.contacts.state': 'sealed',
    '.contacts.updateTimeMs': 'changed_at',
    lookup: 'owner_id pair_key',
    internal: 'is_over untold',
  },
  notification_settings: {
    '.notificationSettings': `notify_level keywords snooze_until_ms activity_read_ms layout email_off email_language`,
    lookup: 'user_id',
  },
  user_data: {
    '.userData.kind': 'kind',
    '.userData.value': 'encrypted',
    lookup: 'user_id key_hash',
    internal: 'is_deleted revision',
  },
  scheduled_items: {
    '.scheduled':
      'item_id kind conversation_id peer_id sequence encrypted media_ids state failure due_at created_at',
    lookup: 'user_id session_id lane',
    internal: 'version client_seq attempt_at',
  },
  custom_emoji: {
    '.customEmoji.name': 'encrypted_name',
    '.customEmoji.image': 'encrypted_image',
    '.customEmoji.createTimeMs': 'created_at',
    lookup: 'user_id name_key',
  },
  user_group_members: { '.userGroups': 'user_group_id', lookup: 'user_id' },
  media: {
    '.uploads.mediaId': 'media_id',
    '.uploads.kind': 'kind',
    '.uploads.name': 'encrypted_name',
    '.uploads.mimeType': 'mime_type',
    '.uploads.sizeBytes': 'size_bytes',
    '.uploads.createTimeMs': 'created_at',
    legacy: 'name',
    legal: 'held',
    lookup: 'uploader_id request_id upload_id sha256 part_hashes',
    internal:
      'encrypted state renditions named_at worked_at claimed_at interruptions scan_verdict is_kind_inferred deleted_at',
  },
  media_quotas: { '.storage.quotaBytes': 'bytes_max', lookup: 'user_id' },
  // Only the reports that the user filed. Even the text or time of a report could show its subject who filed it.
  reports: {
    '.reportsFiled.reportId': 'report_id',
    '.reportsFiled.text': 'sealed',
    '.reportsFiled.createTimeMs': 'created_at',
    lookup: 'reporter_id request_key',
    others: 'closed_at',
  },
  report_acts: 'others',
  audit_log: {
    '.log.timeMs': 'acted_at',
    '.log.act': 'act',
    '.log.outcome': 'outcome',
    '.log.from': 'sealed',
    lookup: 'entry_id by_key about_key related_keys closes',
    internal: 'hash_before hash',
  },
  signup_codes: {
    '.invitationsCreated.createTimeMs': 'created_at',
    '.invitationsCreated.expireTimeMs': 'expires_at',
    '.invitationsCreated.revokeTimeMs': 'revoked_at',
    secret: 'code_hash encrypted_content',
    lookup: 'created_by user_id email_hash',
    others: 'encrypted_email uses uses_left is_mailed',
    transient: 'mail_due_at mail_deferrals mail_error mail_explanation',
  },
  bot_tokens: {
    '.incomingWebhooks.hookId': 'user_id',
    '.incomingWebhooks.conversationId': 'conversation_id',
    '.incomingWebhooks.createTimeMs': 'created_at',
    secret: 'token_hash',
    lookup: 'creator_id',
    workspace: 'device_id session_id scope created_by attributed_at is_disconnected',
  },
  applications: {
    '.staffOf': 'encrypted',
    workspace: 'application_id name version created_at changed_at deleted_at cleanup_at',
  },
  bot_urls: 'workspace',
  service_tokens: 'workspace',
  'parley_webhooks.webhooks': 'workspace',
  erasures: 'legal',
  holds: 'legal',
  revocations: 'copy',
  admin_notices: 'internal',
  calls: 'transient',
  created_accounts: 'transient',
  email_queue: 'transient',
  keyed_requests: 'transient',
  missed_messages: 'transient',
  spam_counts: 'transient',
  'parley_push.rounds': 'transient',
  'parley_push.changes': 'transient',
  'parley_push.deliveries': 'transient',
  'parley_push.notices': 'transient',
  'parley_push.unread': 'copy',
  'parley_push.counted': 'copy',
  'parley_events.statuses': 'copy',
  'parley_events.recorded': 'copy',
  'parley_webhooks.deliveries': 'copy',
  'parley_tables.names': 'copy',
  'parley_tables.conversations_N': 'copy',
  'parley_tables.members_N': 'copy',
  'parley_tables.messages_N': 'copy',
};

export interface DeclaredColumn {
  readonly table: string;
  /** `*` stands for the whole table. */
  readonly column: string;
  /** Undefined if the export omits the column. */
  readonly path: string | undefined;
}

export function listDeclaredColumns(): readonly DeclaredColumn[] {
  return Object.entries(PERSONAL_DATA).flatMap(([table, coverage]) =>
    Object.entries(typeof coverage === 'string' ? { [coverage]: '*' } : coverage).flatMap(
      ([place, columns = '']) =>
        columns
          .split(/\s+/)
          .map((column) => ({ table, column, path: place in OMITTED ? undefined : place })),
    ),
  );
}

/** Lists the paths in a JSON value in the notation of `ExportPath`. An empty array has none. */
export function listPaths(value: unknown, path = ''): readonly string[] {
  if (Array.isArray(value)) return value.flatMap((item) => listPaths(item, path));
  if (typeof value !== 'object' || value === null) return [path];
  return [path, ...Object.entries(value).flatMap(([key, one]) => listPaths(one, `${path}.${key}`))];
}
