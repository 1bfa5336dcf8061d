/** Keeps the newest service tokens in a restore, and reports those that changed after the restore point. */
import { type MergeRule, keepNewest } from '../../../../platform/database/restore-rules.ts';
import { buildNotice } from '../../../../platform/database/restore-notices.ts';
import type { Statement } from '../../../../platform/database/database.ts';

export const SERVICE_TOKENS_RULE: MergeRule = keepNewest(({ at }) => [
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
]);

/** Revokes the tokens in $1 at the time $2, after the database has lost their revocation. */
export const REVOKE_TOKENS_AGAIN: Statement = {
  name: 'repair_tokens',
  text: 'update service_tokens set revoked_at = $2 where token_id = any($1) and revoked_at is null returning token_id as id',
};
