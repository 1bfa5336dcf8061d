import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { EMPTY, sameBytes } from '../../../core/bytes.ts';
import { encodeRow, RowView } from '../../../core/commands/row.ts';
import { testId } from '../../conversation/test-kit.ts';
import { JournalBuilder } from './journal-builder.ts';
import { decodeJournal } from './journal.ts';
import { LogPage, StoredPart, type JournalPart } from './log-page.ts';

const FILTER = { kinds: 2, marks: false };
const ANY_ID = testId(0);

function createRow(sequence: number): RowView {
  const ids = { sender: ANY_ID, device: ANY_ID, outbox: ANY_ID, clientMessageId: ANY_ID };
  const numbers = { timeMs: 1, ordinal: 1, mentionAllOrdinal: 0, clientSeq: 0, target: 0 };
  const rest = { payloadHash: ANY_ID, mentions: EMPTY, body: EMPTY };
  return new RowView(encodeRow({ bodyKind: 1, flags: 0, sequence, ...numbers, ...ids, ...rest }));
}

/** Builds interleaved rows of three conversations, with other entries between them. */
function buildJournal(): { builder: JournalBuilder; rows: { index: number; name: string }[] } {
  const builder = new JournalBuilder();
  const rows: { index: number; name: string }[] = [];
  const sequences = [4, 0, 70];
  for (let index = 10; index < 60; index++) {
    if (index % 4 === 3) {
      builder.recordEntry(index);
      continue;
    }
    const which = (index * 7) % 3;
    const sequence = (sequences[which] = (sequences[which] ?? 0) + 1);
    builder.addRow(index, testId(which + 1), createRow(sequence));
    rows.push({ index, name: `${which + 1}/${sequence}` });
  }
  return { builder, rows };
}

function readPage(part: JournalPart, after: number): readonly string[] {
  const page = new LogPage(after, FILTER);
  page.addPart(part, 1);
  return page.rows.map(({ conversation, sequence }) => {
    const which = [1, 2, 3].find((n) => sameBytes(testId(n), conversation));
    return `${which}/${sequence}`;
  });
}

describe('pages of a shard’s log', () => {
  it('contain exactly the entries above an index, both before and after they are stored', () => {
    const { builder, rows } = buildJournal();
    const above = (after: number): readonly string[] =>
      rows.filter(({ index }) => index > after).map(({ name }) => name);
    for (const after of [0, 9, 10, 31, 58, 59])
      assert.deepEqual(readPage(builder, after), above(after));
    const stored = new StoredPart(decodeJournal(builder.cut(1)?.value ?? EMPTY));
    for (const after of [0, 9, 10, 31, 58, 59])
      assert.deepEqual(readPage(stored, after), above(after));
    assert.deepEqual(readPage(builder, 0), [], 'the next value begins');
  });

  it('omit nothing from a value written by an older version, and preserve each conversation’s order', () => {
    const { builder, rows } = buildJournal();
    const value = decodeJournal(builder.cut(1)?.value ?? EMPTY);
    const part = new StoredPart({ ...value, order: EMPTY });
    for (const after of [0, 10, 31, 58]) {
      const found = readPage(part, after);
      const wanted = rows.filter(({ index }) => index > after).map(({ name }) => name);
      assert.deepEqual(
        wanted.filter((name) => !found.includes(name)),
        [],
      );
      for (const which of ['1/', '2/', '3/']) {
        const of = (names: readonly string[]): readonly string[] =>
          names.filter((name) => name.startsWith(which));
        const all = of(rows.map(({ name }) => name));
        assert.deepEqual(of(found), all.slice(all.length - of(found).length));
      }
    }
  });

  it('do not report a marker beyond the rows that precede it', () => {
    const builder = new JournalBuilder();
    for (let index = 1; index <= 1500; index++) builder.addRow(index, testId(1), createRow(index));
    builder.addRegister(1501, testId(1), testId(8), 1500);
    builder.addRegister(20, testId(1), testId(9), 1500);
    const page = new LogPage(0, { kinds: 2, marks: true });
    page.addPart(builder, 1);
    assert.ok(page.isFull && page.through < 1500);
    assert.deepEqual(
      page.marks.map(({ user, head }) => [user, head]),
      [[testId(9), page.rows.length]],
    );
  });
});
