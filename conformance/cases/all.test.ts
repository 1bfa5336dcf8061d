import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, it } from 'mocha';
import { ALL_CASES } from './all.ts';

const DOCUMENT = new URL('../cases.md', import.meta.url);

describe('the conformance cases', () => {
  it('match their document exactly, with each case appearing once', () => {
    const documented = [...readFileSync(DOCUMENT, 'utf8').matchAll(/^\d+ .+$/gm)].map(String);
    assert.ok(documented.length > 60);
    assert.deepEqual(
      ALL_CASES.map(({ number, title }) => `${number} ${title}`),
      documented,
    );
  });
});
