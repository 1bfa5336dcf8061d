import assert from 'node:assert/strict';
import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { deriveSeed } from '../../../sdk/test/test-seed.ts';
import { decodeText, ENCODINGS, guessEncoding } from './decode-text.ts';

const TEXT = 'name;city\nJosé;Köln\n';

describe('the text of a file', () => {
  it('is the same in every common encoding and with any line ending', async () => {
    for (const bytes of [
      Buffer.from(TEXT),
      Buffer.from(`\ufeff${TEXT.replaceAll('\n', '\r\n')}`),
      Buffer.from(TEXT.replaceAll('\n', '\r'), 'latin1'),
      ...[TEXT, `\ufeff${TEXT}`].flatMap((text) => [
        Buffer.from(text, 'utf16le'),
        Buffer.from(text, 'utf16le').swap16(),
      ]),
    ])
      assert.equal(
        decodeText(bytes, false, await guessEncoding(bytes, false)),
        TEXT,
        bytes.toString('hex'),
      );
  });

  it('has no terminal color codes', () => {
    assert.equal(decodeText(Buffer.from('\u001b[1;31mFAIL\u001b[0m'), false), 'FAIL');
  });

  it('can be cut at any byte', async () => {
    const text = fc.string({ unit: fc.constantFrom('a', 'é', '東', '👍', '\n') });
    await fc.assert(
      fc.property(text, fc.nat(40), (whole, length) => {
        const start = decodeText(Buffer.from(whole).subarray(0, length), true);
        assert.ok(start !== undefined && whole.startsWith(start));
      }),
      { seed: deriveSeed(54) },
    );
  });

  it('is undefined for binary data', () => {
    for (const bytes of [gzipSync(TEXT.repeat(50)), Buffer.alloc(100)])
      assert.equal(decodeText(bytes, false), undefined);
  });

  it('is readable in regional encodings', async () => {
    for (const [text, hex] of [
      ['名前,日付\n山田さん,月曜日', '96bc914f2c93fa95740a8e52936382b382f12c8c8e976a93fa'],
      ['it’s', '69749273'],
      ['5 €', '352080'],
      ['à demain', 'e02064656d61696e'],
      ['名前,日付', '1b24424c3e41301b28422c1b2442467c49551b2842'],
      ['姓名,日期\n王小明,星期一', 'd0d5c3fb2cc8d5c6da0acdf5d0a1c3f72cd0c7c6dad2bb'],
      ['姓名,日期\n王小明,星期一', 'a96da6572ca4e9b4c10aa4fda470a9fa2cac50b4c1a440'],
      ['이름,날짜\n김민수,월요일', 'c0ccb8a72cb3afc2a50ab1e8b9cebcf62cbff9bfe4c0cf'],
      ['Имя,Дата\nИван,понедельник', 'c8ecff2cc4e0f2e00ac8e2e0ed2cefeeede5e4e5ebfcede8ea'],
      ['Όνομα,Ημέρα\nΆννα,Δευτέρα', 'bcedefece12cc7ecddf1e10aa2edede12cc4e5f5f4ddf1e1'],
      ['שם,תאריך\nדוד,יום שני', 'f9ed2cfae0f8e9ea0ae3e5e32ce9e5ed20f9f0e9'],
      ['الاسم,التاريخ\nأحمد,الاثنين', 'c7e1c7d3e32cc7e1cac7d1edce0ac3cde3cf2cc7e1c7cbe4ede4'],
      ['Adı,Gün\nAyşe Yıldız,Çarşamba', '4164fd2c47fc6e0a4179fe652059fd6c64fd7a2cc76172fe616d6261'],
    ] as const) {
      const bytes = Buffer.from(hex, 'hex');
      assert.equal(decodeText(bytes, false, await guessEncoding(bytes, false)), text);
    }
    for (const name of ENCODINGS) assert.equal(decodeText(Buffer.from('a'), false, name), 'a');
  });

  it('stays UTF-8 if one character is damaged', async () => {
    assert.equal(await guessEncoding(Buffer.from(TEXT), false), undefined);
    assert.equal(await guessEncoding(Buffer.from([...Buffer.from(TEXT), 0xe9]), false), 'UTF-8');
  });
});
