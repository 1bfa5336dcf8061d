import assert from 'node:assert/strict';
import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { deriveSeed } from '../../../sdk/test/test-seed.ts';
import { decodeAs, decodeUnicode, ENCODINGS } from './decode-text.ts';

const TEXT = 'name;city\nJosé;Köln\n';

describe('the text of a file', () => {
  it('is the same in UTF-8 or with a byte order mark, and with any line ending', () => {
    for (const bytes of [
      Buffer.from(TEXT.replaceAll('\n', '\r')),
      Buffer.from(`\ufeff${TEXT.replaceAll('\n', '\r\n')}`),
      Buffer.from(`\ufeff${TEXT}`, 'utf16le'),
      Buffer.from(`\ufeff${TEXT}`, 'utf16le').swap16(),
    ])
      assert.equal(decodeUnicode(bytes, false), TEXT, bytes.toString('hex'));
  });

  it('has no terminal color codes', () => {
    assert.equal(decodeUnicode(Buffer.from('\u001b[1;31mFAIL\u001b[0m'), false), 'FAIL');
  });

  it('can be cut at any byte', async () => {
    const text = fc.string({ unit: fc.constantFrom('a', 'é', '東', '👍', '\n') });
    await fc.assert(
      fc.property(text, fc.nat(40), (whole, length) => {
        const start = decodeUnicode(Buffer.from(whole).subarray(0, length), true);
        assert.ok(start !== undefined && whole.startsWith(start));
      }),
      { seed: deriveSeed(54) },
    );
  });

  it('is undefined for binary data', () => {
    for (const bytes of [gzipSync(TEXT.repeat(50)), Buffer.alloc(100)]) {
      assert.equal(decodeUnicode(bytes, false), undefined);
      assert.equal(decodeAs(bytes, false, 'Windows-1252'), undefined);
    }
  });

  it('needs the user’s choice in any other encoding, or if it is damaged', () => {
    for (const [encoding, text, hex] of [
      ['Shift_JIS', '名前,日付', '96bc914f2c93fa9574'],
      ['ISO-2022-JP', '名前,日付', '1b24424c3e41301b28422c1b2442467c49551b2842'],
      ['Windows-1252', 'it’s', '69749273'],
      ['Windows-1251', 'Имя', 'c8ecff'],
      ['UTF-16LE', 'hi', '68006900'],
      ['UTF-16BE', 'hi', '00680069'],
      ['UTF-8', 'é\ufffd', 'c3a9e9'],
    ] as const) {
      const bytes = Buffer.from(hex, 'hex');
      assert.equal(decodeUnicode(bytes, false), undefined);
      assert.ok(ENCODINGS.includes(encoding));
      assert.equal(decodeAs(bytes, false, encoding), text);
    }
  });

  it('can be decoded in each encoding of the menu', () => {
    for (const name of ENCODINGS) assert.ok(decodeAs(Buffer.from('ab'), false, name), name);
  });
});
