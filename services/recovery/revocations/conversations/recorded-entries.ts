/** Finds the entries that a store already has, by the changes of access that its own shards recorded. */
import { ParleyError } from '../../../../core/errors.ts';
import type { Revocation } from '../contract.ts';
import { toRevocationId } from '../revocation-table.ts';
import { type AccessReaderOptions, readRecords } from './access-reader.ts';
import { toRevocations } from './conversation-entries.ts';

/**
 * Returns the entries that the store has not recorded, and the later ones for the same user or the same conversation's
 * rules, which may cancel them. `entries` and the result are oldest first.
 */
export async function omitRecordedEntries(
  source: Pick<AccessReaderOptions, 'broker'>,
  shards: readonly number[],
  entries: readonly Revocation[],
): Promise<Revocation[]> {
  const missingIds = new Set(entries.map(({ id }) => id));
  for (const shard of shards)
    try {
      for await (const records of readRecords(source, { shard, epoch: 0, position: 0 }))
        for (const { key } of records.flatMap(toRevocations))
          missingIds.delete(toRevocationId('conversations', key));
    } catch (error) {
      // The replay reports the entries of an unavailable shard.
      if (!(error instanceof ParleyError)) throw error;
    }
  const outdated = new Set<string>();
  return entries.filter(({ id, subject: { conversationId, userId, sequence } }) => {
    const subject = [conversationId, userId, sequence].join();
    if (missingIds.has(id)) outdated.add(subject);
    return outdated.has(subject);
  });
}
