/** Restores sessions, and publishes the revocations again that the restored logs may lack. */
import { type MergeRule, keepNewest } from '../../../../platform/database/restore-rules.ts';

export const SESSIONS_RULE: MergeRule = {
  ...keepNewest(({ startAt, keepSessions }) => [
    buildRevocationReplay(startAt),
    // A session that was used after the backup may also have been revoked, which the restored log does not record.
    `update sessions set (restored_count, is_kept) = (${keepSessions ? 'null, true' : 'refresh_count, null'})
      where revoked_at is null`,
  ]),
  buildReplay: buildRevocationReplay,
};

function buildRevocationReplay(startAt: string): string {
  return `update sessions set announced_at = null where announced_at > ${startAt}`;
}
