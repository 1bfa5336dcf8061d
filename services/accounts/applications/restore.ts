/** Restores applications. */
import {
  type MergeRule,
  type MergedTable,
  merge,
  combine,
  insertMissing,
} from '../../../platform/database/restore-rules.ts';
import { buildNotice } from '../../../platform/database/restore-notices.ts';

export const LIST_APPLICATION_IDS = 'select application_id from applications';

export const APPLICATIONS_RULE: MergeRule = merge(mergeApplications);

/** Settings control access, so they keep their newest values. A deleted application returns only if its deletion is undone. */
function mergeApplications(merged: MergedTable): string[] {
  const { at, wantedAt, startAt, undoAfter } = merged;
  const rename = (table: string, condition: string): string =>
    `update ${table} b set name = left(name, 53) || '-' || application_id where ${condition} and exists
      (select from applications t where t.name = b.name and t.deleted_at is null and not (${merged.same('t', 'b')}))`;
  const returns = `deleted_at > ${wantedAt} and created_at <= ${at} and (deleted_at > ${undoAfter} or (application_id, deleted_at) in (
    select (image ->> 'application_id')::integer, (image ->> 'deleted_at')::timestamptz from undone_changes where kind = 'application.deleted'))`;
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
