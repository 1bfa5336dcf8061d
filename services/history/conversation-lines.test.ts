import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { fileName } from './conversation-lines.ts';

describe('the name of an exported file', () => {
  it('can be extracted on Linux and Windows', () => {
    assert.equal(fileName(`${'🎉'.repeat(200)}.png`), `${'🎉'.repeat(59)}.png`);
    assert.deepEqual(['aux.c', 'auxiliary.c'].map(fileName), ['_aux.c', 'auxiliary.c']);
  });
});
