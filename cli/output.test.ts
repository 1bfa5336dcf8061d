import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { formatJson, escapeControls, formatTable } from './output.ts';

/** Contains clear-screen and cursor-up escape sequences, line breaks, a text direction override and a lone surrogate. */
const HOSTILE = 'a\u001b[2J\u009b1A\r\nb\u2028\u202ec\u0000\u007f\ud800\t';

describe('operator command output', () => {
  it('escapes a name that would move the cursor, break the line or reverse its direction', () => {
    assert.equal(
      escapeControls(HOSTILE),
      'a\\u{1b}[2J\\u{9b}1A\\u{d}\\u{a}b\\u{2028}\\u{202e}c\\u{0}\\u{7f}\\u{d800}\\u{9}',
    );
  });

  it('shows names in any script and emoji unchanged', () => {
    for (const name of ['Zoë', '漢字', 'שלום', 'می‌خواهم', '👨‍👩‍👧', 'e\u0301'])
      assert.equal(escapeControls(name), name);
  });

  it('keeps table columns intact regardless of user content', () => {
    const titles = ['A', 'B', 'C'];
    const lines = formatTable(titles, [
      [HOSTILE, 'x', HOSTILE],
      ['y', HOSTILE, 'z'],
    ]).split('\n');
    assert.equal(lines.length, 3);
    assert.ok(lines.every((line) => !/[\p{Cc}\p{Zl}\u202e]/u.test(line)));
  });

  it('aligns columns with their headers, and truncates long text at the terminal width', () => {
    const rows = [
      ['ana', 'x'.repeat(40)],
      ['somebody', '漢'.repeat(20)],
      ['zoe', 'fits just in the columns'],
    ];
    assert.deepEqual(formatTable(['USER', 'NAME'], rows, 34).split('\n'), [
      'USER      NAME',
      `ana       ${'x'.repeat(23)}…`,
      `somebody  ${'漢'.repeat(11)}…`,
      'zoe       fits just in the columns',
    ]);
    assert.ok(formatTable(['USER', 'NAME'], rows, Infinity).includes('x'.repeat(40)));
  });

  it('shows the same data as JSON, escaped so that a terminal does not interpret it', () => {
    const value = { name: HOSTILE, createTimeMs: 5, revokeTimeMs: 0, uses: 0 };
    const line = formatJson(value);
    assert.ok(!/[\p{Cc}\p{Zl}\u202e]/u.test(line));
    assert.deepEqual(JSON.parse(line), { name: HOSTILE, createTimeMs: 5, uses: 0 });
  });
});
