import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { TEST_SEED } from '../../../core/testing/test-seed.ts';
import { readPayload } from './slack-payload.ts';

const FORM = 'application/x-www-form-urlencoded';

async function readText(body: string | Buffer, type = FORM): Promise<unknown> {
  return (await readPayload(Buffer.from(body), type))['text'];
}

describe('the body of an incoming webhook', () => {
  // https://github.com/mattermost/mattermost/issues/6652
  it('is read as JSON under any content type', async () => {
    const text = 'https://a.example/?a=1&payload=2+3%20';
    for (const type of [FORM, 'text/plain', ''])
      assert.equal(await readText(` \n${JSON.stringify({ text })}`, type), text);
  });

  it('may have raw line breaks and tabs in strings, and trailing commas', async () => {
    const json = '{\n"text": "a\n\tb\\n\\"c\\",}",\n}';
    for (const body of [json, `payload=${json}`, `payload=${encodeURIComponent(json)}`])
      assert.equal(await readText(body), 'a\n\tb\n"c",}');
  });

  it('may have single quotes, as PowerShell and batch scripts write them', async () => {
    const json = String.raw`{'text': 'It\'s "done",}\n\\', "other": "it's", 'blocks': '[{"a":1}]',}`;
    for (const body of [json, `payload=${json}`, `payload=${encodeURIComponent(json)}`])
      assert.deepEqual(await readPayload(Buffer.from(body), FORM), {
        text: 'It\'s "done",}\n\\',
        other: "it's",
        blocks: [{ a: 1 }],
      });
    for (const body of ["{'text':'a", "{'text':'it's'}", String.raw`{'text':'C:\Users\tom'}`])
      await assert.rejects(readText(body), { words: 'invalid_payload' }, body);
  });

  it('gives the same strings in either kind of quotes', () => {
    const unit = fc.constantFrom(...'\'"\\\n\t,:}] au\u2028é'.split(''));
    const item = fc.tuple(fc.string({ unit }), fc.constantFrom('"', "'"));
    return fc.assert(
      fc.property(fc.array(item), async (items) => {
        const quoted = items.map(
          ([text, quote]) =>
            quote + text.replaceAll('\\', '\\\\').replaceAll(quote, `\\${quote}`) + quote,
        );
        assert.deepEqual(
          await readText(`{'text':[${quoted.join()}]}`),
          items.map(([text]) => text),
        );
      }),
      { seed: TEST_SEED },
    );
  });

  it('may have a byte order mark', async () => {
    const json = '{"text":"Büro"}';
    const utf16 = Buffer.from(`\ufeff${json}`, 'utf16le');
    for (const body of [
      `\ufeff${json}`,
      `\ufeffpayload=${json}`,
      `payload=${encodeURIComponent(`\ufeff${json}`)}`,
      utf16,
      Buffer.from(utf16).swap16(),
    ])
      assert.equal(await readText(body), 'Büro');
  });

  it('needs a charset for any other encoding, and is rejected with that advice', async () => {
    const json = '{"text":"Büro"}';
    const part = `--b\r\nContent-Disposition: form-data; name="payload"\r\n\r\n${json}\r\n--b--\r\n`;
    const multipart = 'multipart/form-data; boundary=b';
    for (const [body, type, charset] of [
      [Buffer.from(json, 'latin1'), 'application/json', 'iso-8859-1'],
      [Buffer.from(json, 'utf16le'), 'application/json', 'utf-16le'],
      ['payload=%7B%22text%22:%22B%FCro%22%7D', 'application/x-www-form-urlencoded', 'cp1252'],
      [Buffer.from(part, 'latin1'), multipart, 'windows-1252'],
    ] as const) {
      for (const wrong of ['', '; charset=utf-8', '; charset=nonsense'])
        await assert.rejects(readText(body, type + wrong), {
          words: /^invalid_payload: .*UTF-8.*encoding with charset/,
        });
      assert.equal(await readText(body, `${type}; charset=${charset}`), 'Büro');
    }
    const labeled = part.replace(
      '\r\n\r\n',
      '\r\nContent-Type: text/plain; charset=latin1\r\n\r\n',
    );
    assert.equal(await readText(Buffer.from(labeled, 'latin1'), multipart), 'Büro');
  });

  // https://github.com/mattermost/mattermost/issues/3502
  it('keeps the characters of a form field that was not encoded', async () => {
    for (const text of ['a; b', 'R&D', 'C++ failed', 'disk 95%, up', 'see https://a.example/a%20b'])
      assert.equal(await readText(`token=x&payload=${JSON.stringify({ text })}&channel=y`), text);
    assert.equal(await readText('payload={"text":"R%26D is up"}'), 'R&D is up');
    assert.equal(await readText('payload={"text":"is+up"}'), 'is up');
  });

  // https://github.com/infojunkie/MantisBT-Slack/issues/35
  it('may be a multipart form, as PHP and `curl -F` send it', async () => {
    const body =
      '--b\r\nContent-Disposition: form-data; name="payload"\r\n\r\n{"text":"a+ü"}\r\n--b--\r\n';
    assert.equal(await readText(body, 'multipart/form-data; boundary=b'), 'a+ü');
    for (const broken of [
      '',
      body.slice(0, 30),
      body.slice(0, 60),
      body.replace('payload', 'other'),
    ])
      await assert.rejects(readText(broken, 'multipart/form-data; boundary=b'), {
        words: 'invalid_payload',
      });
  });

  it('may have its attachments as JSON inside a string', async () => {
    const body = Buffer.from(JSON.stringify({ attachments: '[{"text":"a"}]' }));
    assert.deepEqual(await readPayload(body, ''), { attachments: [{ text: 'a' }] });
  });

  it('is rejected if it is ambiguous', async () => {
    for (const body of ['', 'text=a', '{"text":"a', '{"text":"C:\\Users\\tom"}', 'payload=[]'])
      await assert.rejects(readText(body), { words: 'invalid_payload' }, body);
  });

  it('follows the declared charset unless the bytes are UTF-8', async () => {
    const shiftJis = Buffer.from('{"text":"\x96\xbc\x91O"}', 'latin1');
    for (const body of [shiftJis, Buffer.from('{"text":"名前"}')])
      assert.deepEqual(await readPayload(body, 'application/json; charset=Shift_JIS'), {
        text: '名前',
      });
    const iso2022 = '{"text":"\u001b$BL>A0\u001b(B"}';
    assert.equal(await readText(iso2022, 'application/json; charset=ISO-2022-JP'), '名前');
  });

  it('rejects text that the declared charset would garble', async () => {
    // A Korean syllable that Windows added to EUC-KR, and the quotation marks of Windows-1250.
    for (const [charset, text] of [
      ['euc-kr', '\x8cc\xb9\xe6'],
      ['iso-8859-2', '\x84tak\x94'],
    ])
      await assert.rejects(
        readText(Buffer.from(`{"text":"${text}"}`, 'latin1'), `text/plain; charset=${charset}`),
        { words: /Send UTF-8/ },
      );
    const korean = Buffer.from('{"text":"\xb9\xe6"}', 'latin1');
    assert.equal(await readText(korean, 'text/plain; charset=euc-kr'), '방');
  });
});
