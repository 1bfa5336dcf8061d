import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { sanitizeFileName } from './conversation-lines.ts';

describe('the name of an exported file', () => {
  it('can be extracted on Linux and Windows', () => {
    assert.equal(sanitizeFileName(`${'🎉'.repeat(200)}.png`), `${'🎉'.repeat(59)}.png`);
    assert.deepEqual(['aux.c', 'auxiliary.c'].map(sanitizeFileName), ['_aux.c', 'auxiliary.c']);
  });
});
