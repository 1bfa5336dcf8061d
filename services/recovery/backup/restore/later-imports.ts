/** Imported rows keep their original times, so only the audit log shows whether they were written after a backup. */
import type { AdminCalls } from '../../../../platform/service/admin-calls.ts';

const IMPORT_ACTS = [
  'admin.import-conversation',
  'admin.import-rows',
  'admin.end-import',
  'admin.narrow-imported-group',
];

/** Returns the IDs of the conversations that an import has written to since this time. */
export async function listImportedSince(
  server: Pick<AdminCalls, 'listAudit'>,
  sinceTimeMs: number,
): Promise<ReadonlySet<string>> {
  const ids = new Set<string>();
  for (const act of IMPORT_ACTS)
    for (let after = ''; ;) {
      const { entries, hasMore } = await server.listAudit({ act, sinceTimeMs, after });
      for (const { about } of entries) ids.add(about);
      if (!hasMore) break;
      after = entries.at(-1)?.entryId ?? '';
    }
  return ids;
}
