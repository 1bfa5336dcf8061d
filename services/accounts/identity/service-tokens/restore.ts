/** Keeps the newest service tokens in a restore, and reports those that changed after the restore point. */
import { type MergeRule, keepNewest } from '../../../../platform/database/restore-rules.ts';
import { buildNotice } from '../../../../platform/database/restore-notices.ts';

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
