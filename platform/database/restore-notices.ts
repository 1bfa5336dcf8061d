/** Lets restore rules add IDs to the report of `parley restore`. cli/restore-report.ts words each kind. */
import type { IdPrefix } from '../../core/ids.ts';

export type NoticeKind =
  | 'returnedAccounts'
  | 'returnedApplications'
  | 'erasedAgain'
  | 'damagedBackups'
  | 'renamedAccounts'
  | 'lockedAccounts'
  | 'detachedAccounts'
  | 'disabledAccounts'
  | 'laterAccounts'
  | 'laterAdmins'
  | 'laterTokens'
  | 'laterWebhooks'
  | 'revokedTokens'
  | 'pausedWebhooks'
  | 'returnedUserHolds'
  | 'returnedConversationHolds'
  | 'rewoundSettings'
  | 'unsentScheduled'
  | 'unsentInvites'
  | 'unsentClaims'
  | 'lostAccounts'
  | 'lostFiles'
  | 'lostScheduled';

export const CREATE_NOTICES =
  'create temp table notices (kind text, prefix text, id text) on commit drop';

/** Returns a statement that adds the result of `query` to the report. With a prefix, its column is a UUID. */
export function buildNotice(kind: NoticeKind, prefix: IdPrefix | '', query: string): string {
  return `with found (id) as (${query}) insert into notices select '${kind}', '${prefix}', id::text from found`;
}
