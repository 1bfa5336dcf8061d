/** Tests that user input during sign-in is either interpreted as intended or rejected with the name of the invalid field. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { VirtualTime } from '../../../../core/testing/virtual-time.ts';
import type { ParleyError, Reason } from '../../../../core/errors.ts';
import { verifyCode, generateCode } from './codes.ts';
import { checkEmail, normalizeEmail, hasAllowedDomain } from './email.ts';
import { checkReturnUrl } from './redirects.ts';
import { generateRecoveryCodes, parseRecoveryCode } from './recovery-codes.ts';
import { WindowLimiter } from './window-limiter.ts';

function catchReason(work: () => unknown): Reason | undefined {
  try {
    work();
    return undefined;
  } catch (error) {
    return (error as ParleyError).reason;
  }
}

describe('sign-in input', () => {
  it('a code has six digits, and may contain spaces, dashes or digits of any script', () => {
    assert.match(generateCode(), /^\d{6}$/);
    for (const typed of [
      '042917',
      ' 042 917 ',
      '042-917',
      '０４２９１７',
      '٠٤٢٩١٧',
      '०४२ ९१७',
      '\u200f042917\u200b',
    ])
      assert.equal(
        catchReason(() => verifyCode(typed, '042917')),
        undefined,
        typed,
      );
    for (const typed of ['', '42917', '0429170', '042918'])
      assert.equal(
        catchReason(() => verifyCode(typed, '042917')),
        'CODE_WRONG',
        typed,
      );
  });

  it('an email address is stored as typed and matched in any spelling variant', () => {
    assert.equal(checkEmail(' Ana@Example.org '), 'Ana@Example.org');
    assert.equal(checkEmail('mailto:ana@example.org'), 'ana@example.org');
    assert.equal(checkEmail('jörg@bücher.example'), 'jörg@bücher.example');
    assert.equal(checkEmail('संपर्क@उदाहरण.भारत'), 'संपर्क@उदाहरण.भारत');
    assert.equal(normalizeEmail('Ana@Example.org'), 'ana@example.org');
    const wrong = ['', 'ana', 'ana@', 'a na@example.org', 'ana@example.org, bo@example.org'];
    for (const text of [...wrong, 'ana@example.org\r\nbcc: x@y', 'Ana <ana@example.org>', 7])
      assert.equal(
        catchReason(() => checkEmail(text)),
        'BAD_FIELD',
        String(text),
      );
  });

  it('a domain matches only itself, not another domain with the same prefix or suffix', () => {
    const isOurs = (address: string): boolean => hasAllowedDomain(address, ['Example.org']);
    assert.ok(isOurs('ana@EXAMPLE.org'));
    for (const address of ['a@sub.example.org', 'a@badexample.org', 'example.org@b.c', ''])
      assert.ok(!isOurs(address), address);
  });

  it('recovery codes are distinct, and are accepted in uppercase and without the dash', () => {
    const codes = generateRecoveryCodes();
    assert.equal(new Set(codes).size, 10);
    for (const code of codes)
      assert.equal(parseRecoveryCode(code.toUpperCase().replace('-', ' ')), code);
    assert.equal(parseRecoveryCode('ｋ٧ｍ२pーx۹qrs'), 'k7m2p-x9qrs');
    assert.equal(parseRecoveryCode('123456'), undefined);
  });

  it('a provider redirects users only to this server, allowed origins or their own machine', () => {
    const pages = {
      publicUrl: 'https://chat.example.org',
      allowedOrigins: ['https://app.example'],
    };
    const getReason = (url: string): Reason | undefined =>
      catchReason(() => checkReturnUrl(url, pages));
    assert.equal(
      checkReturnUrl('https://chat.example.org/sign-in?x=1#y', pages),
      'https://chat.example.org/sign-in',
    );
    assert.equal(checkReturnUrl('parley://sign-in', pages), 'https://chat.example.org/sign-in');
    const withoutUrl = { ...pages, publicUrl: '' };
    assert.equal(
      catchReason(() => checkReturnUrl('parley://sign-in', withoutUrl)),
      'BAD_FIELD',
    );
    for (const url of ['https://app.example/back', 'http://127.0.0.1:7000/', 'http://localhost/'])
      assert.equal(getReason(url), undefined, url);
    for (const url of [
      'https://chat.example.org.evil.example/',
      'http://chat.example.org/',
      'javascript:1',
      'parley://other',
      '',
    ])
      assert.equal(getReason(url), 'BAD_FIELD', url);
  });

  it('attempts are limited per time window, separately for each key', async () => {
    const time = new VirtualTime();
    const tally = new WindowLimiter(time, { max: 2, windowMs: 1000, what: 'mails' });
    const take = (key: string): Reason | undefined => catchReason(() => tally.take(key));
    assert.deepEqual(
      [take('a'), take('a'), take('a'), take('b')],
      [undefined, undefined, 'RATE_LIMITED', undefined],
    );
    await time.advance(1001);
    assert.equal(take('a'), undefined);
  });
});
