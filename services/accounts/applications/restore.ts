/** Restores applications. */
import {
  type MergeRule,
  type MergedTable,
  merge,
  combine,
  insertMissing,
} from '../../../platform/database/restore-rules.ts';
import { buildNotice } from '../../../platform/database/restore-notices.ts';

export const APPLICATIONS_RULE: MergeRule = merge(mergeApplications);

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
