/** Restores invitations without reviving a link or sending a queued email. */
import {
  type MergeRule,
  type MergedTable,
  keepNewest,
  merge,
  returnWithAccount,
  IS_TRUSTED,
} from '../../../../platform/database/restore-rules.ts';
import { buildNotice } from '../../../../platform/database/restore-notices.ts';
import { HAS_IMPORTED_ID } from './pg-claims.ts';
import { INVITE_ID } from './pg-invite-queue.ts';

export const ACCOUNT_CLAIMS_RULE: MergeRule = merge(mergeAccountClaims);

export const SIGNUP_CODES_RULE: MergeRule = keepNewest(stopInvitationEmails);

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
