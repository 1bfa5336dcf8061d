import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { checkScanner, probeScanner } from './scanner-check.ts';

describe('the check of the scanner', () => {
  for (const [name, command] of [
    ['images', 'grep -ac IHDR'],
    ['binary data of no known type', "! grep -acE 'IHDR|harmless'"],
  ] as const)
    it(`passes if the command accepts only ${name}`, async () =>
      assert.equal(await checkScanner(command), undefined));

  it('reports an outage for an error, but not for rejected samples', async () => {
    assert.match((await probeScanner('grep -ac %PDF')) ?? '', /rejected a harmless sample/);
    await assert.rejects(probeScanner('exit 2'), /exit code 2/);
  });

  it('fails if the command rejects every file', async () =>
    assert.match((await checkScanner('exit 1'))?.cause ?? '', /rejected a harmless sample/));
});
