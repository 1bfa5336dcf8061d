import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import { readCatalogFile, readMessages } from './read-messages.ts';

const FRENCH = '{"settings":"Paramètres"}';

/** Encodes text in a single-byte encoding, for which Node has only a decoder. */
function encode(text: string, encoding: string): Buffer {
  const table = new TextDecoder(encoding).decode(Uint8Array.from({ length: 256 }, (_, i) => i));
  return Buffer.from(text.split('').map((character) => table.indexOf(character)));
}

describe('a catalog file', () => {
  let folder: string;
  before(() => void (folder = mkdtempSync(join(tmpdir(), 'parley-catalog-'))));
  after(() => rmSync(folder, { recursive: true }));

  function read(bytes: Buffer): object {
    writeFileSync(join(folder, 'xx.json'), bytes);
    return readCatalogFile(join(folder, 'xx.json'));
  }

  for (const [title, encoding, bytes] of [
    ['Windows-1252', 'windows-1252', Buffer.from(FRENCH, 'latin1')],
    [
      'Windows-1251',
      'windows-1251',
      encode(JSON.stringify(readMessages('web', 'ru')).replace(/[^ -~а-яё]/gi, ''), 'windows-1251'),
    ],
    ['UTF-16', 'utf-16', Buffer.from(`\ufeff${FRENCH}`, 'utf16le')],
    ['UTF-16 without a byte order mark', 'utf-16', Buffer.from('{"a":"b"}', 'utf16le')],
  ] as const)
    it(`is rejected in ${title}, with its name and encoding`, () =>
      assert.throws(() => read(bytes), new RegExp(`xx\\.json is not UTF-8.*${encoding}`)));

  it('can start with a UTF-8 byte order mark', () =>
    assert.deepEqual(read(Buffer.from(`\ufeff${FRENCH}`)), { settings: 'Paramètres' }));
});
