/** Reads the audit log for a restore, which never merges it. */

/** Returns the SQL condition that an action was recorded for a target after a time. The arguments are SQL expressions. */
export function buildEntryCheck(aboutKey: string, act: string, afterAt: string): string {
  return `exists (select from audit_log where about_key = ${aboutKey} and act = ${act} and acted_at > ${afterAt})`;
}
