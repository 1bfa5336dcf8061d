import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { describe, it } from 'mocha';
import { ROOT } from '../../clients/i18n/read-messages.ts';
import { LANGUAGES } from '../../core/portable/i18n/languages.ts';
import { FOLDERS, listMessages, readCatalog } from './catalogs.ts';
import { checkMessages } from './check.ts';
import { type ClientMessages, findDuplicates } from './duplicates.ts';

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
    for (const folder of FOLDERS) {
      const languages = readCatalog(folder);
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

describe('the duplicate check', () => {
  const shared = { components: { cancel: 'Cancel' }, web: { 'ask(name)': 'Don’t ask {name}' } };
  const find = (own: Partial<ClientMessages>): string =>
    findDuplicates({ shared, components: {}, web: {}, app: {}, ...own }).join();

  for (const [own, problem] of [
    [{ app: { stop: 'Cancel' } }, /^app stop repeats shared cancel/],
    [{ app: { 'skip(who)': "Don't ask {who}" } }, /^app skip repeats shared ask/],
    [{ web: { a: { b: 'Open' } }, app: { open: 'Open' } }, /^app open repeats web a\.b/],
    [{ components: { a: 'Try it again' }, web: { b: 'Try it again' } }, /^web b repeats comp/],
    [{ web: { cancel: 'Never mind' } }, /^web cancel hides the shared message/],
    [{ web: { stay: 'Cancel' } }, /^$/],
    [{ web: { until: 'Today' }, app: { today: 'Today' } }, /^$/],
  ] as const)
    it(`reports ${problem} for ${JSON.stringify(own)}`, () => assert.match(find(own), problem));
});
