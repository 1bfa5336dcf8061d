import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import { readCatalogFile } from './read-messages.ts';

const FRENCH = '{"settings":"Paramètres"}';

describe('a catalog file', () => {
  let folder: string;
  before(() => void (folder = mkdtempSync(join(tmpdir(), 'parley-catalog-'))));
  after(() => rmSync(folder, { recursive: true }));

  function read(bytes: Buffer): object {
    writeFileSync(join(folder, 'xx.json'), bytes);
    return readCatalogFile(join(folder, 'xx.json'));
  }

  for (const [title, bytes] of [
    ['Windows-1252', Buffer.from(FRENCH, 'latin1')],
    ['UTF-16', Buffer.from(`\ufeff${FRENCH}`, 'utf16le')],
    ['UTF-16 without a byte order mark', Buffer.from('{"a":"b"}', 'utf16le')],
  ] as const)
    it(`is rejected in ${title}, with its name and the cause`, () =>
      assert.throws(() => read(bytes), /xx\.json is not UTF-8.*encoding/));

  it('can start with a UTF-8 byte order mark', () =>
    assert.deepEqual(read(Buffer.from(`\ufeff${FRENCH}`)), { settings: 'Paramètres' }));
});
