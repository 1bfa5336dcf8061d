import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { EMPTY } from '../../../core/bytes.ts';
import { RowView, encodeRow } from '../../../core/commands/row.ts';
import { journalKey, trimmedJournalKey } from '../../../storage-engine/keys.ts';
import { MemoryStateStore, StateMedium } from '../../../storage-engine/memory-state-store.ts';
import { testId } from '../../conversation/test-kit.ts';
import { scanEntries } from '../peers/shard-content.ts';
import { JournalBuilder } from './journal-builder.ts';
import { resumeCourier, trimJournal } from './journal-scan.ts';
import type { JournalMembership } from './journal.ts';

const SHARD = 2;
const CONVERSATION = testId(1, 4);

function createRow(timeMs: number): Uint8Array {
  const placeholderId = testId(0);
  return encodeRow({
    bodyKind: 1,
    flags: 0,
    sequence: 1,
    timeMs,
    ordinal: 1,
    mentionAllOrdinal: 0,
    clientSeq: 1,
    target: 0,
    sender: placeholderId,
    device: placeholderId,
    outbox: placeholderId,
    clientMessageId: placeholderId,
    payloadHash: placeholderId,
    mentions: EMPTY,
    body: EMPTY,
  });
}

/** Creates a journal with five entries per value and a membership at every index. Value n is n days old. */
async function createJournal(values: number): Promise<MemoryStateStore> {
  const state = new MemoryStateStore({ medium: new StateMedium() });
  await state.open();
  const batch = state.newBatch();
  for (let value = 0; value < values; value++) {
    const firstIndex = 5 * value + 1;
    const builder = new JournalBuilder();
    const row = createRow(value);
    for (let index = firstIndex; index < firstIndex + 5; index++) {
      builder.addRow(index, CONVERSATION, new RowView(row));
      builder.addMembership({
        conversation: CONVERSATION,
        user: testId(index),
        joined: true,
        sequence: 1,
        index,
      });
    }
    const bytes = builder.cut(value)?.value ?? assert.fail('a journal was built');
    batch.put(journalKey(SHARD, firstIndex), bytes);
  }
  await batch.write({ sync: true });
  return state;
}

describe('journal scans', () => {
  it('find the entries above a courier’s floor, including those in the value that contains the floor', async () => {
    for (const floor of [0, 4, 5, 7, 89, 90, 99]) {
      const found: number[] = [];
      let isComplete = false;
      const courier = {
        floor,
        addScanned: (changes: readonly JournalMembership[]) =>
          void found.push(...changes.map(({ index }) => index)),
        finishScan: () => {
          isComplete = true;
        },
      };
      // Two values are newer than the starting point. The courier was already notified of them when they were
      // applied.
      await resumeCourier(await createJournal(20), { shard: SHARD, applied: 90 }, courier);
      assert.ok(isComplete);
      const above = Array.from({ length: Math.max(0, 90 - floor) }, (_, i) => floor + 1 + i);
      assert.deepEqual(
        found.filter((index) => index > floor),
        above,
      );
    }
  });

  it('leave a summary of the trimmed entries, which a state transfer includes', async () => {
    const state = await createJournal(10);
    await trimJournal(state, SHARD, { sinceMs: 100, untilMs: 1e6, aboveIndex: 1000 });
    const entries = await Array.fromAsync(scanEntries(state, { shard: SHARD, shards: 16 }));
    assert.deepEqual(
      entries.flat().map(({ key }) => [...key]),
      [[...trimmedJournalKey(SHARD)]],
    );
  });

  it('retain entries of any age that a courier still needs, and recent entries that none needs', async () => {
    const left = async (keep: { sinceMs: number; aboveIndex: number }): Promise<number> => {
      const state = await createJournal(10);
      await trimJournal(state, SHARD, { ...keep, untilMs: 1e6 });
      const entries = await state.range({ gte: journalKey(SHARD, 0), lt: journalKey(SHARD, 1e6) });
      return entries.length;
    };
    assert.equal(await left({ sinceMs: 100, aboveIndex: 1000 }), 0);
    assert.equal(await left({ sinceMs: 100, aboveIndex: 14 }), 8);
    assert.equal(await left({ sinceMs: 100, aboveIndex: 15 }), 7);
    assert.equal(await left({ sinceMs: 4, aboveIndex: 1000 }), 6);
  });
});
