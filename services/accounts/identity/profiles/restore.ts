/** Restores contacts, and writes the blocks again that the restored logs may lack. */
import {
  type MergeRule,
  merge,
  returnWithAccount,
} from '../../../../platform/database/restore-rules.ts';

export const CONTACTS_RULE: MergeRule = {
  ...merge((merged) => [
    ...returnWithAccount('true', 'owner_id').build(merged),
    buildBlockReplay(merged.startAt),
  ]),
  buildReplay: buildBlockReplay,
};

function buildBlockReplay(startAt: string): string {
  return `update contacts set untold = untold + 1 where changed_at > ${startAt} - interval '1 minute'`;
}
