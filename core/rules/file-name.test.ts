import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { normalizeFileName } from './file-name.ts';

describe('file names', () => {
  it('are unchanged up to the file system limit', () => {
    for (const name of [`${'a'.repeat(251)}.pdf`, '🙂'.repeat(255), ' a\\b:*?"<>|. ', '.env'])
      assert.equal(normalizeFileName(name), name);
  });

  it('lose only characters that cannot be stored', () => {
    assert.equal(normalizeFileName('Icon\r'), 'Icon');
    assert.equal(normalizeFileName('a\u001b[0m\ud83d\nb.txt'), 'a\ufffd[0m\ufffd b.txt');
  });

  it('keep their extension when they are shortened', () => {
    assert.equal(normalizeFileName(`${'🙂'.repeat(300)}.pdf`), `${'🙂'.repeat(250)}….pdf`);
    assert.equal(normalizeFileName(`a${'👍🏽'.repeat(300)}.pdf`), `a${'👍🏽'.repeat(124)}….pdf`);
  });
});
