import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { COMMAND_VERSION, stampCommand } from '../../../core/commands/command.ts';
import type { Index, Term } from '../../../core/ids.ts';
import { RECORD_KIND, type WalRecord } from '../../../storage-engine/contract.ts';
import type { RestoredReplica } from '../../consensus/contract.ts';
import { extendReplica } from './extend-replica.ts';
import { toEntry } from './wal-records.ts';

/** An entry's timestamp equals its index. */
function createRecord(index: number, term: number): WalRecord {
  const payload = new Uint8Array(64).fill(COMMAND_VERSION, 0, 1);
  stampCommand(payload, index);
  return { kind: RECORD_KIND.entry, shard: 0, index, term, payload } as unknown as WalRecord;
}

/** Its last entry is not known to be committed. */
const REPLICA = {
  snapshot: { index: 1, term: 1 },
  hard: { term: 1, commit: 2 },
  entries: [2, 3].map((index) => toEntry(createRecord(index, 1))),
} as unknown as RestoredReplica;

function extend(
  first: number,
  term: number,
  untilMs: number,
  isCurrent = true,
): string | undefined {
  const log = [first, first + 1].map((index) => createRecord(index, term));
  const later = { log, lastIndex: (first + 1) as Index, lastTerm: term as Term };
  return extendReplica(REPLICA, later, { untilMs, isCurrent })
    ?.entries.map((entry) => `${entry.term}.${entry.index}`)
    .join(' ');
}

describe('extending a replica with a later log', () => {
  it('stops at the given time, and replaces entries that a new leader overwrote', () => {
    assert.equal(extend(4, 1, 4), '1.2 1.3 1.4');
    assert.equal(extend(3, 2, 9), '1.2 2.3 2.4');
  });

  it('fails after a gap, or after an entry that may have been overwritten', () => {
    assert.equal(extend(5, 1, 9), undefined);
    assert.equal(extend(4, 2, 9), undefined);
  });

  it('uses the log of a former replica only if it reaches past the time', () => {
    assert.equal(extend(4, 1, 9, false), undefined);
    assert.equal(extend(4, 1, 4, false), '1.2 1.3 1.4');
  });
});
