import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { checkScanner } from './scanner-check.ts';

describe('the check of the scanner', () => {
  for (const [name, command] of [
    ['images', 'grep -ac IHDR'],
    ['binary data of no known type', "! grep -acE 'IHDR|harmless'"],
  ] as const)
    it(`passes if the command accepts only ${name}`, async () =>
      assert.equal(await checkScanner(command), undefined));

  it('fails if the command rejects every file', async () =>
    assert.match((await checkScanner('exit 1'))?.cause ?? '', /rejected a harmless sample/));
});
