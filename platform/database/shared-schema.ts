/** The migrations of the connection's default schema, which several services share. A new service gets its own schema. */
import type { Migration } from './migrate.ts';
import { ACCOUNTS } from './migrations/0001-accounts.ts';
import { USER_WORDS } from './migrations/0002-user-words.ts';
import { INVITES } from './migrations/0003-invites.ts';
import { BACKFILLS } from './migrations/0004-backfills.ts';
import { PUSH } from './migrations/0005-push.ts';
import { MEDIA } from './migrations/0006-media.ts';
import { USERS } from './migrations/0007-people.ts';
import { MEDIA_MESSAGES } from './migrations/0008-media-messages.ts';
import { BOTS } from './migrations/0009-bots.ts';
import { ENCRYPTION } from './migrations/0010-encryption.ts';
import { GOVERNANCE } from './migrations/0011-governance.ts';
import { SIGN_IN } from './migrations/0012-sign-in.ts';
import { PRIVACY } from './migrations/0013-privacy.ts';
import { SETTINGS } from './migrations/0016-settings.ts';
import { AUDIT_ACTS } from './migrations/0017-audit-acts.ts';
import { QUOTAS } from './migrations/0018-quotas.ts';
import { EXPORTS_AND_FILE_NAMES } from './migrations/0019-exports-and-file-names.ts';
import { CREDENTIALS } from './migrations/0020-credentials.ts';
import { PART_HASHES } from './migrations/0021-part-hashes.ts';
import { APP_USERS } from './migrations/0022-app-users.ts';
import { DEFAULT_CHANNELS } from './migrations/0023-default-channels.ts';
import { NOTIFICATION_SETTINGS } from './migrations/0024-notification-settings.ts';
import { USER_DATA } from './migrations/0025-user-data.ts';
import { SCHEDULED_ITEMS } from './migrations/0026-scheduled-items.ts';
import { CUSTOM_EMOJI } from './migrations/0027-custom-emoji.ts';
import { WORKSPACE_SETUP } from './migrations/0028-workspace-setup.ts';
import { CALLS } from './migrations/0029-calls.ts';
import { APPLICATIONS } from './migrations/0030-applications.ts';
import { APP_USER_TERMS } from './migrations/0031-app-user-terms.ts';
import { FORMER_APP_USERS } from './migrations/0032-former-app-users.ts';
import { USER_GROUPS } from './migrations/0033-user-groups.ts';
import { SCHEDULED_PEERS } from './migrations/0034-scheduled-peers.ts';
import { CHANNEL_RULES } from './migrations/0035-channel-rules.ts';
import { PROFILE_DETAILS } from './migrations/0036-profile-details.ts';
import { SILENT_CALLS_AND_LAYOUTS } from './migrations/0037-silent-calls-and-layouts.ts';
import { MEDIA_POSITIONS } from './migrations/0053-media-positions.ts';
import { IMPORT_JOBS } from './migrations/0038-import-jobs.ts';
import { ACCOUNT_CLAIMS } from './migrations/0039-account-claims.ts';
import { UNFINISHED_UPLOADS } from './migrations/0040-unfinished-uploads.ts';
import { SCAN_VERDICTS } from './migrations/0041-scan-verdicts.ts';
import { SPAM_COUNTS } from './migrations/0044-spam-counts.ts';
import { SIGNUP_REQUESTS } from './migrations/0045-signup-requests.ts';
import { LOSSES } from './migrations/0046-losses.ts';
import { CLAIM_QUEUE } from './migrations/0047-claim-queue.ts';
import { EMAIL_NOTIFICATIONS } from './migrations/0048-email-notifications.ts';
import { INVITE_QUEUE } from './migrations/0049-invite-queue.ts';
import { PROVIDER_CHECKS } from './migrations/0050-provider-checks.ts';
import { INVITATION_TERMS } from './migrations/0051-invitation-terms.ts';
import { KEY_GENERATIONS } from './migrations/0054-key-generations.ts';
import { LONG_SESSIONS_AND_ADMIN_NOTICES } from './migrations/0056-long-sessions-and-admin-notices.ts';
import { IMPORT_SOURCES } from './migrations/0060-import-sources.ts';
import { ENABLE_TIMES } from './migrations/0067-enable-times.ts';
import { PROVIDER_LOCKS } from './migrations/0068-provider-locks.ts';
import { TOKEN_REUSE } from './migrations/0069-token-reuse.ts';
import { IMPORT_RECORDS } from './migrations/0070-import-records.ts';
import { IMPORT_UPLOADS } from './migrations/0071-import-uploads.ts';
import { TABLE_WALKS } from './migrations/0072-table-walks.ts';
import { DELETED_FILES } from './migrations/0073-deleted-files.ts';
import { SIGN_OUTS } from './migrations/0074-sign-outs.ts';
import { INFERRED_KINDS } from './migrations/0075-inferred-kinds.ts';
import { TOKEN_CREATORS } from './migrations/0076-token-creators.ts';
import { EARLIER_SIGNUP_DEFAULT } from './migrations/0077-earlier-signup-default.ts';
import { BOT_CREATORS } from './migrations/0078-bot-creators.ts';
import { MISSED_CALLS } from './migrations/0079-missed-calls.ts';
import { SESSION_CONFIRMATION } from './migrations/0080-session-confirmation.ts';
import { EXPORT_DOWNLOADS } from './migrations/0081-export-downloads.ts';
import { RESTORED_SESSIONS } from './migrations/0059-restored-sessions.ts';
import { AUDIT_RELATED } from './migrations/0082-audit-related.ts';
import { REVOCATIONS } from './migrations/0083-revocations.ts';
import { REVOCATION_TRIGGERS } from './migrations/0084-revocation-triggers.ts';
import { JOB_LEASES } from './migrations/0085-job-leases.ts';

export const MIGRATIONS: readonly Migration[] = [
  ACCOUNTS,
  USER_WORDS,
  INVITES,
  BACKFILLS,
  PUSH,
  MEDIA,
  USERS,
  MEDIA_MESSAGES,
  BOTS,
  ENCRYPTION,
  GOVERNANCE,
  SIGN_IN,
  PRIVACY,
  SETTINGS,
  AUDIT_ACTS,
  QUOTAS,
  EXPORTS_AND_FILE_NAMES,
  CREDENTIALS,
  PART_HASHES,
  APP_USERS,
  DEFAULT_CHANNELS,
  NOTIFICATION_SETTINGS,
  USER_DATA,
  SCHEDULED_ITEMS,
  CUSTOM_EMOJI,
  WORKSPACE_SETUP,
  CALLS,
  APPLICATIONS,
  APP_USER_TERMS,
  FORMER_APP_USERS,
  USER_GROUPS,
  SCHEDULED_PEERS,
  CHANNEL_RULES,
  PROFILE_DETAILS,
  SILENT_CALLS_AND_LAYOUTS,
  IMPORT_JOBS,
  ACCOUNT_CLAIMS,
  UNFINISHED_UPLOADS,
  SCAN_VERDICTS,
  SPAM_COUNTS,
  SIGNUP_REQUESTS,
  LOSSES,
  CLAIM_QUEUE,
  EMAIL_NOTIFICATIONS,
  INVITE_QUEUE,
  PROVIDER_CHECKS,
  INVITATION_TERMS,
  MEDIA_POSITIONS,
  KEY_GENERATIONS,
  LONG_SESSIONS_AND_ADMIN_NOTICES,
  RESTORED_SESSIONS,
  IMPORT_SOURCES,
  ENABLE_TIMES,
  PROVIDER_LOCKS,
  TOKEN_REUSE,
  IMPORT_RECORDS,
  IMPORT_UPLOADS,
  TABLE_WALKS,
  DELETED_FILES,
  SIGN_OUTS,
  INFERRED_KINDS,
  TOKEN_CREATORS,
  EARLIER_SIGNUP_DEFAULT,
  BOT_CREATORS,
  MISSED_CALLS,
  SESSION_CONFIRMATION,
  EXPORT_DOWNLOADS,
  AUDIT_RELATED,
  REVOCATIONS,
  REVOCATION_TRIGGERS,
  JOB_LEASES,
];
