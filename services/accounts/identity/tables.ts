/** Declares the tables of users, their devices and their credentials. */
import { durable } from '../../../platform/service/tables.ts';

export const IDENTITY_TABLES = {
  account_claims: durable(
    async () => (await import('./invitations/restore.ts')).ACCOUNT_CLAIMS_RULE,
    'credentials',
    'cascade',
  ),
  account_keys: durable(
    async () => (await import('./keys/restore.ts')).ACCOUNT_KEYS_RULE,
    'encryption',
    'cascade',
  ),
  app_revocations: durable('keepNewest', 'applications', 'noUserIds'),
  bot_tokens: durable('keepNewest', 'credentials', 'cascade'),
  bot_urls: durable('keepNewest', 'integrations', 'cascade'),
  contacts: durable(
    async () => (await import('./profiles/restore.ts')).CONTACTS_RULE,
    'preferences',
    'cascade',
  ),
  devices: durable('keepNewest', 'credentials', 'cascade'),
  factors: durable(
    async () => (await import('./sign-in/restore.ts')).FACTORS_RULE,
    'credentials',
    'cascade',
  ),
  identity_keys: durable('keepNewest', 'credentials', 'noUserIds'),
  key_packages: durable('keepNewest', 'encryption', 'cascade'),
  keyed_devices: durable('keepNewest', 'encryption', 'cascade'),
  keyed_requests: durable('discard', 'recreated', 'retained'),
  provider_accounts: durable(
    async () => (await import('./sign-in/restore.ts')).PROVIDER_ACCOUNTS_RULE,
    'credentials',
    'cascade',
  ),
  recovery_codes: durable('keepNewest', 'credentials', 'cascade'),
  report_acts: durable('keepNewest', 'administration', 'retained'),
  reports: durable('keepNewest', 'administration', 'retained'),
  sealing_keys: durable('keepNewest', 'credentials', 'noUserIds'),
  service_tokens: {
    ...durable(
      async () => (await import('./service-tokens/restore.ts')).SERVICE_TOKENS_RULE,
      'credentials',
      'retained',
    ),
    provesUse: true,
  },
  sessions: {
    ...durable(
      async () => (await import('./sessions/restore.ts')).SESSIONS_RULE,
      'credentials',
      'retained',
    ),
    activityColumns: ['last_seen_at', 'revoked_at'],
  },
  setup_codes: durable('keepNewest', 'credentials', 'noUserIds'),
  sign_in_steps: durable('discard', 'credentials', 'retained'),
  signup_codes: durable(
    async () => (await import('./invitations/restore.ts')).SIGNUP_CODES_RULE,
    'credentials',
    'cascade',
  ),
  signup_requests: durable('keepNewest', 'credentials', 'noUserIds'),
  user_mails: durable(
    async () => (await import('./sign-in/restore.ts')).USER_MAILS_RULE,
    'credentials',
    'cascade',
  ),
  user_words: durable('keepNewest', 'recreated', 'cascade'),
  users: {
    ...durable(async () => (await import('./users/restore.ts')).USERS_RULE, 'exported', 'retained'),
    provesUse: true,
    activityColumns: ['updated_at'],
    // A profile keeps a file only if the profile's owner uploaded it.
    keepsFile: (file: string) => `select 1 from users p
      where p.picture_media_id = ${file}.media_id and p.user_id = ${file}.uploader_id offset 0`,
  },
  vault_entries: durable(
    async () => (await import('./keys/restore.ts')).VAULT_ENTRIES_RULE,
    'encryption',
    'cascade',
  ),
  workspace_profile: durable('rewind', 'administration', 'noUserIds'),
};
