/** Makes the download links of files match the deletions that a recovery applied or undid. */
import { FEATURE_LEVEL } from '../../../../broker/conversation/features.ts';
import type { Database } from '../../../../platform/database/database.ts';
import { toUuid } from '../../../../platform/database/rows.ts';
import { findRecordedFiles } from '../../../media/recorded-files.ts';
import type { Revocation } from '../../revocations/contract.ts';
import type { BackupNode } from '../backup-node.ts';
import { readIdentity } from '../store/open-backups.ts';

/** False while 0.7.0 can open the node's data, because that version cannot find a moved object. */
export function canEndLinks(node: BackupNode): boolean {
  return readIdentity(node).level >= FEATURE_LEVEL.endedLinks;
}

export async function recoverLinks(
  node: Pick<BackupNode, 'openFiles'>,
  database: Pick<Database, 'query'>,
  entries: readonly Revocation[],
): Promise<void> {
  const uuids = entries.flatMap(({ kind, subject: { mediaId } }) =>
    kind === 'file.deleted' && mediaId !== undefined ? toUuid('med', mediaId) : [],
  );
  if (uuids.length === 0) return;
  const { store } = await node.openFiles();
  for (const { file, isDeleted } of await findRecordedFiles(database, uuids, { withDeleted: true }))
    await store?.setLinksEnabled(file, !isDeleted);
}
