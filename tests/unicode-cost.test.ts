/** Normalization takes quadratic time in a run of combining marks, so no input may reach it with a long run. */
import assert from 'node:assert/strict';
import { mock } from 'node:test';
import { afterEach, describe, it } from 'mocha';
import { foldText } from '../core/portable/search/name-search.ts';
import { normalizeUnicode } from '../core/portable/text/normalize-unicode.ts';
import { findMention } from '../core/portable/messages/notification-rules.ts';
import { getSpellings } from '../core/portable/search/search-normalization.ts';
import { normalizeCode } from '../core/portable/text/typed-input.ts';
import { deriveUsername } from '../services/accounts/identity/users/imported-users.ts';
import { normalizeEmail } from '../services/accounts/identity/sign-in/email.ts';
import { checkPassword, getPasswordForms } from '../services/accounts/identity/text-rules.ts';

const READERS: Readonly<Record<string, (text: string) => unknown>> = {
  foldText,
  getSpellings,
  deriveUsername,
  normalizeCode,
  normalizeEmail,
  getPasswordForms,
  checkPassword: (text) => assert.throws(() => checkPassword(text), { reason: 'WEAK_PASSWORD' }),
  findMention: (body) => findMention({ body }, 'usr', ['word'], false),
};

describe('Unicode normalization of untrusted text', () => {
  afterEach(() => mock.restoreAll());

  for (const [name, read] of Object.entries(READERS))
    it(`splits long runs of marks in ${name}`, () => {
      const spy = mock.method(String.prototype, 'normalize');
      read(`a${'\u0301\u0316'.repeat(500)}`);
      const longest = Math.max(...spy.mock.calls.map((call) => String(call.this).length));
      assert.ok(longest > 0 && longest <= 64, `normalized ${longest} units at once`);
    });

  it('is exact for long texts in real languages, and for any valid password', () => {
    for (const text of [
      'Tiếng Việt ｶﾞ 책을 שָׁלוֹם e\u0301\u0316 '.repeat(100),
      '\u0301\u0316'.repeat(64),
    ])
      for (const form of ['NFC', 'NFD', 'NFKC', 'NFKD'] as const)
        assert.equal(normalizeUnicode(text, form), text.normalize(form));
  });
});
