import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { readLines, readText } from './file-text.ts';

const TEXT = 'name\r\nZoë 漢👍\r\nend';
const toUtf16 = (text: string): Buffer => Buffer.from(text, 'utf16le');

function toUtf32(text: string): Buffer {
  return Buffer.from(Uint32Array.from(text, (char) => char.codePointAt(0) ?? 0).buffer);
}

async function* split(bytes: Buffer, size: number): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

function listLines(bytes: Buffer, size: number): Promise<(string | undefined)[]> {
  return Array.fromAsync(readLines(split(bytes, size), 'a.txt'), ({ text }) => text);
}

describe('a text file', () => {
  for (const [form, bytes] of Object.entries({
    'UTF-8': Buffer.from(TEXT),
    'UTF-8 with a byte order mark': Buffer.from(`\ufeff${TEXT}`),
    'UTF-16LE with a byte order mark': toUtf16(`\ufeff${TEXT}`),
    'UTF-16BE with a byte order mark': toUtf16(`\ufeff${TEXT}`).swap16(),
  }))
    it(`is read in ${form}, wherever its chunks end`, async () => {
      for (let size = 1; size <= bytes.length; size++) {
        assert.equal(await readText(split(bytes, size)), TEXT);
        assert.deepEqual(await listLines(bytes, size), TEXT.split('\r\n'));
      }
    });

  for (const [form, bytes] of Object.entries({
    'Windows-1252': Buffer.from('Zoë\n', 'latin1'),
    'UTF-16LE without a byte order mark': toUtf16('name\n'),
    'UTF-16BE without a byte order mark': toUtf16('name\n').swap16(),
    'UTF-32LE': toUtf32('\ufeffname\n'),
    'UTF-32BE': toUtf32('\ufeffname\n').swap32(),
    'UTF-8 that ends inside a character': Buffer.from('漢').subarray(0, -1),
    'UTF-16 that ends inside a character': toUtf16('\ufeffname').subarray(0, -1),
    'UTF-16 with half a surrogate pair': toUtf16('\ufeff\ud83dname'),
  }))
    it(`is rejected in ${form}, with the cause and the fix`, async () => {
      const error = { reason: 'BAD_FIELD', message: /^a\.txt.* another encoding.* as UTF-8/ };
      for (const size of [1, 3, 64]) {
        await assert.rejects(readText(split(bytes, size), 'a.txt'), error);
        await assert.rejects(listLines(bytes, size), error);
      }
    });

  it('is rejected with the line of its first invalid byte', async () => {
    const bytes = Buffer.concat([Buffer.from('Zoë\r\n'.repeat(999)), Buffer.from([0x41, 0xeb])]);
    await assert.rejects(readText(split(bytes, 100), 'a.txt'), /a\.txt, line 1000,/);
    await assert.rejects(listLines(bytes, 100), /a\.txt, line 1000,/);
  });

  it('can contain the replacement character', async () =>
    assert.deepEqual(await listLines(Buffer.from('a\ufffd'), 2), ['a\ufffd']));
});
