import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { referenceFile, type ExportReferences } from './conversation-lines.ts';

const NO_KEY = new Uint8Array(0);
const createReferences = (): ExportReferences => ({
  people: new Set(),
  files: [],
  paths: new Map(),
});
const sanitizeFileName = (name: string): string =>
  referenceFile({ mediaId: 'm', name, key: NO_KEY }, createReferences()).replace('files/m/', '');

describe('the name of an exported file', () => {
  it('is not taken by an earlier attachment with another key', () => {
    const named = createReferences();
    const paths = [Uint8Array.of(1), NO_KEY, NO_KEY].map((key) =>
      referenceFile({ mediaId: 'm', name: 'a', key }, named),
    );
    assert.deepEqual(paths, ['files/m/a', 'files/m-1/a', 'files/m-1/a']);
    assert.equal(named.files.length, 2);
  });

  it('can be extracted on Linux and Windows', () => {
    assert.equal(sanitizeFileName(`${'🎉'.repeat(200)}.png`), `${'🎉'.repeat(59)}.png`);
    assert.deepEqual(['aux.c', 'auxiliary.c'].map(sanitizeFileName), ['_aux.c', 'auxiliary.c']);
  });
});
