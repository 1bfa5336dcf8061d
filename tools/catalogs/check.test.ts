import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { describe, it } from 'mocha';
import { LANGUAGES } from '../../core/portable/i18n/languages.ts';
import { CATALOGS, listMessages, readCatalog, ROOT } from './catalogs.ts';
import { checkMessages } from './check.ts';

const KEY = 'shared(name, count: number)';
const ENGLISH = { [KEY]: '{name}: {count, plural, one {# file} other {# files}}' };

describe('the catalog check', () => {
  for (const [language, message, problem] of [
    ['ja', '{name} {count}', /^$/],
    ['es', ENGLISH[KEY], /^$/],
    ['de', '{name}: {count} Dateien', /needs a plural/],
    ['de', '{name}: {count, number} Dateien', /needs a plural/],
    ['de', 'Dateien von {name}: {count}', /^$/],
    ['ja', '{name} {count}件', /^$/],
    ['es', '', /^$/],
    ['es', '{name} {count', /invalid ICU syntax/],
    ['es', '{nombre} {count}', /\{nombre\} is not a parameter.*\{name\} is missing/],
    ['es', '{name} {count, plural, one {a} other {b}}', /\{count\} is missing/],
    ['es', '{name, number} {count}', /not a number/],
    ['es', '{name_is, select, tu {} other {{name}}} {count}', /never "tu"/],
    ['ar', ENGLISH[KEY], /"zero".*"two".*"few".*"many" is missing/],
    ['ar', '{name} {count, plural, zero {a} one {a} two {a} few {#} many {#} other {#}}', /^$/],
    ['ar', '{name} {count, plural, few {a} other {#}}', /"few" covers several numbers/],
    ['ja', ENGLISH[KEY], /no plural form "one"/],
    ['xx', '', /add this language/],
  ] as const)
    it(`reports ${problem} for "${message}" in ${language}`, () =>
      assert.match(checkMessages(language, { [KEY]: message }, ENGLISH).join(), problem));

  it('rejects a key whose parameters have changed', () =>
    assert.match(checkMessages('de', { 'shared(name)': '{name}' }, ENGLISH).join(), /no such key/));

  it('finds every language in every catalog, with its locale and emoji data', () => {
    for (const catalog of CATALOGS) {
      const languages = readCatalog(catalog);
      assert.deepEqual(Object.keys(languages).sort(), Object.keys(LANGUAGES).sort());
      for (const [language, messages] of Object.entries(languages)) {
        const { emojiData = 'en', timerLocale = language } = Object.fromEntries(
          listMessages(messages),
        );
        assert.equal(timerLocale, language);
        assert.ok(existsSync(`${ROOT}/clients/web/public/emoji/${emojiData}/data.json`), emojiData);
      }
    }
  });
});
