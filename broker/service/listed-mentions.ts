/**
 * Gives the server's own readers the mentions that the sender of an encrypted message listed. Only the row's header
 * stores them, and clients never receive them.
 */
import { BODY_KIND, ROW_FLAG, type RowView } from '../../core/commands/row.ts';
import { encodeId, splitRawIds } from '../../core/ids.ts';

export function readListedMentions(
  row: RowView,
): { readonly mentionUserIds: string[]; readonly mentionAll: boolean } | undefined {
  if (row.bodyKind !== BODY_KIND.sealed) return undefined;
  const mentionAll = row.has(ROW_FLAG.mentionAll);
  if (!mentionAll && row.mentionCount === 0) return undefined;
  return {
    mentionUserIds: splitRawIds(row.mentions).map((raw) => encodeId('usr', raw)),
    mentionAll,
  };
}
