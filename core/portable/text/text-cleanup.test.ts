import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { isBlank, toSingleLine, truncate, normalizeLineEnds } from './text-cleanup.ts';

describe('text normalization', () => {
  it('normalizes line endings from Windows, old Macs and word processors', () => {
    assert.equal(normalizeLineEnds('a\r\nb\rc\u000bd\u000ce\nf'), 'a\nb\nc\nd\ne\nf');
    assert.equal(normalizeLineEnds('\r\n\r\n\n\r'), '\n\n\n\n');
  });

  it('keeps everything else as typed', () => {
    for (const text of [
      '',
      ' a\tb ',
      'e\u0301',
      '\u2028',
      '\u0085',
      '\0',
      '\u001b[0m',
      '👨‍👩‍👧',
      'שלום',
    ])
      assert.equal(normalizeLineEnds(text), text);
    for (const text of ['', ' Crew  2 ', 'e\u0301', '\0', '👨‍👩‍👧', 'שלום'])
      assert.equal(toSingleLine(text), text);
  });

  it('reduces a name pasted with a line break to one line', () => {
    assert.equal(toSingleLine('Ana\r\n'), 'Ana');
    assert.equal(toSingleLine('\tAna\n\n\tRuiz\u2029'), 'Ana Ruiz');
    assert.equal(toSingleLine('Ana\u2028Ruiz\u0085Gil'), 'Ana Ruiz Gil');
    assert.equal(toSingleLine('\n\t'), '');
  });

  it('treats invisible characters as blank: spaces, zero-width characters, fillers and direction marks', () => {
    const unseen = [
      ...['', ' ', '\n\t ', '\u00a0', '\u2003', '\u3000', '\u1680', '\u0085', '\u2028'],
      ...['\u200b', '\u200c', '\u200d', '\u2060', '\ufeff', '\u00ad', '\u034f', '\u180e', '\ufe0f'],
      ...['\u200e', '\u200f', '\u202a', '\u202e', '\u2066', '\u2069', '\u061c', '\ufffb', '\u007f'],
      ...['\u3164', '\uffa0', '\u115f', '\u1160', '\u2800', '\u17b4', '\u{e0020}', '\u{1d159}'],
    ];
    for (const text of unseen) assert.equal(isBlank(text), true, JSON.stringify(text));
    assert.equal(isBlank(unseen.join('')), true);
  });

  it('treats emoji, joiners and lone marks of any script as visible', () => {
    for (const text of [
      '.',
      '👍',
      '👨‍👩‍👧',
      '❤️',
      '🏴󠁧󠁢󠁳󠁣󠁴󠁿',
      '1️⃣',
      '\u200b\u3164x',
      'می‌خواهم',
      '\u0301',
      'ㅤa',
      '⠁',
    ])
      assert.equal(isBlank(text), false, text);
  });
});

describe('truncate', () => {
  it('keeps or drops a grapheme cluster as a whole', () => {
    for (const cluster of ['👩‍👩‍👧', '👍🏽', '🇩🇪', 'e\u0301', '1️⃣', 'कि', '\u1112\u1161\u11ab']) {
      const size = Array.from(cluster).length;
      const text = `a${cluster}${cluster}`;
      for (let max = 1; max <= 2 * size + 1; max++)
        assert.equal(truncate(text, max), `a${cluster.repeat(Math.floor((max - 1) / size))}`);
    }
  });

  it('counts the ellipsis, and adds it only if text was removed', () => {
    assert.equal(truncate('ab 👍🏽c', 5, '…'), 'ab…');
    assert.equal(truncate('ab 👍🏽', 5, '…'), 'ab 👍🏽');
  });

  it('cuts between code points if the first cluster alone is too long', () => {
    assert.equal(truncate('👩‍👩‍👧', 1), '👩');
  });
});
