import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { Backup } from '../services/recovery/backup/contract.ts';
import { findReach } from '../services/recovery/backup/restore/reachable-times.ts';
import { formatRestoreRanges } from './restore-ranges.ts';

/** By default, the backups are one second apart, and their logs are complete. */
function list(...fields: readonly Partial<Record<keyof Backup, unknown>>[]): string {
  const backups = fields.map(
    (one, i) => ({ timeMs: 1000 * (i + 1), logSpans: [[0, 0, 0, 10]], ...one }) as Backup,
  );
  const lines = formatRestoreRanges(backups.map((one) => ({ ...one, ...findReach(one, backups) })));
  return lines
    .slice(2)
    .join(';')
    .replaceAll(/ *1970\S+(\d)Z/g, ' $1')
    .trim();
}

describe('the ranges in the list of backups', () => {
  it('span logs that touch, also past the backup of a stopped node', () => {
    assert.equal(
      list({}, { origin: 'stoppedNode' }, {}, { logSpans: [[0, 10, 10, 20]] }),
      '1 to 4',
    );
  });

  it('name the cause of a gap', () => {
    assert.match(list({}, {}, { logSpans: [[0, 11, 0, 20]] }), /^3, .*not retained.*; 1 to 2$/);
    assert.match(list({}, { logSpans: [[0, 11, 11, 20]] }, {}), /^2 to 3, .*rebalance; 1$/);
    assert.match(list({}, { splitTo: 8 }), /^2, .*split; 1$/);
    assert.match(list({}, { epoch: 8 }), /^2, .*new log; 1$/);
  });

  it('promise nothing for shards that an earlier version backed up', () => {
    assert.match(list({ logSpans: undefined }, {}), /^2, .*--dry-run"; 1$/);
    assert.match(list({}, { stores: [{ node: 1, shards: [0, 1] }] }), /^2, .*--dry-run"; 1$/);
  });

  it('do not extend to a backup whose clock was ahead', () => {
    assert.match(list({}, { timeMs: 9000 }, {}), /^9, .*clock.*; 1 to 3$/);
  });
});
