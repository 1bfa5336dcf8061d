import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { seededRandom } from '../../../core/testing/seeded-random.ts';
import { TEST_SEED } from '../../../core/testing/test-seed.ts';
import { flattenTables } from './flatten-tables.ts';

describe('flattenTables', () => {
  it('keeps pipes outside tables and in code', () => {
    for (const body of ['', 'ls | wc\n\nb | c\n', 'Title\n---', '|\n|', 'a | b\n| - |'])
      assert.equal(flattenTables(body), body);
    const table = 'a|b\n-|-\nc|d|e';
    assert.equal(flattenTables(table, [{ type: 'pre', offset: 0, length: table.length }]), table);
    assert.equal(flattenTables(table, [{ type: 'code', offset: 8, length: 3 }]), 'a · b; c|d · e');
  });

  it('keeps every cell of any table, and the text around it', () => {
    const random = seededRandom(TEST_SEED);
    const pick = (...texts: string[]): string =>
      texts[Math.floor(random.unit() * texts.length)] ?? '';
    for (let i = 0; i < 200; i++) {
      const rule = Array.from({ length: 1 + random.unit() * 5 }, () => pick('-', ':--:', '---:'));
      const rows = Array.from({ length: 1 + random.unit() * 5 }, () =>
        rule.map(() => pick('', 'a b', '|', '---', '👩‍👧', 'C:\\')),
      );
      const table = rows
        .toSpliced(1, 0, rule)
        .map((row) => `| ${row.map((cell) => cell.replace('|', '\\|')).join(' | ')} |`)
        .join(pick('\n', '\r\n'));
      const expected = rows.map((row) => row.map((cell) => cell || '–').join(' · ')).join('; ');
      assert.equal(flattenTables(`Hi\n${table}\n\nx | y`), `Hi\n${expected}\n\nx | y`);
    }
  });
});
