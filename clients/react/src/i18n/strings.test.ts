import assert from 'node:assert/strict';
import { after, describe, it } from 'mocha';
import { readMessages } from '../../../i18n/read-messages.ts';
import { ENGLISH } from '../../../i18n/testing.ts';
import { formatSize } from '../text/file-size.ts';
import { compileCatalog, compileWithEnglish } from '@parley/sdk/portable/i18n/catalog';
import { matchLanguage } from '@parley/sdk/portable/i18n/languages';
import { setLanguage, strings, type Translation } from './strings.ts';

function compileLanguage(language: string, catalog = readMessages('components', language)): object {
  return compileWithEnglish(language, catalog, readMessages('components', 'en'));
}

function select(language: string, overrides?: Translation): void {
  setLanguage(language, undefined, compileLanguage(language), overrides);
}

describe('strings', () => {
  after(() => select('en'));

  it('use the reader’s first supported language, or English', () => {
    assert.equal(matchLanguage('sw-KE', 'de-AT', 'en-GB'), 'de');
    assert.equal(matchLanguage(' JA_jp'), 'ja');
    assert.equal(matchLanguage('sw', 'arn', 'constructor', ''), 'en');
    assert.equal(matchLanguage('uk,ru;q=0.9,en;q=0.8'), 'ru');
  });

  it('do not give Simplified Chinese to a reader of Traditional Chinese', () => {
    for (const tag of ['zh', 'zh-CN', 'zh_SG', 'zh-Hans-HK'])
      assert.equal(matchLanguage(tag), 'zh');
    for (const tag of ['zh-TW', 'zh_HK', 'zh-Hant-CN'])
      assert.equal(matchLanguage(tag, 'zh', 'ja'), 'ja');
    assert.equal(matchLanguage('zh-TW', 'zh-CN', 'en'), 'zh');
  });

  it('address the reader with correct grammar in German', () => {
    select('de');
    assert.equal(strings.added('Ana', ['du', 'Bo']), 'Ana hat dich und Bo hinzugefügt');
    assert.equal(strings.added('du', ['Bo']), 'du hast Bo hinzugefügt');
    assert.equal(strings.left(['du']), 'du bist ausgetreten');
  });

  it('use the language’s question marks and file size units', () => {
    select('es');
    assert.equal(strings.asQuestion('Salir del grupo'), '¿Salir del grupo?');
    select('fr');
    assert.equal(formatSize(48_000), '48 ko');
  });

  it('name the reader in the language of the sentence if a catalog is partial', () => {
    setLanguage('de', undefined, compileLanguage('de', { you: 'du' }));
    assert.equal(strings.added('Ana', [strings.you]), 'Ana added you');
    assert.equal(strings.added('', [strings.you]), 'you were added');
    assert.equal(strings.changedTopic(strings.you, 'du'), 'you set the topic: du');
    const joined = '{who} {who_is, select, you {bist} other {ist}} beigetreten';
    setLanguage('de', undefined, compileLanguage('de', { 'joined(who: list)': joined }));
    assert.equal(strings.joined([strings.you]), 'you joined');
  });

  it('list the reader with others in correct Spanish', () => {
    select('es');
    assert.equal(strings.added('Ana', ['Luis', 'tú']), 'Ana añadió a estas personas: Luis y tú');
    assert.equal(strings.added('Ana', ['Luis']), 'Ana añadió a Luis');
  });

  it('isolate a name that could reorder its sentence, and keep it as text', () => {
    select('en');
    assert.equal(strings.joined(['ليلى', "{x} '#"]), "\u2068ليلى\u2069 and {x} '# joined");
    select('ar');
    assert.ok(strings.replyTo('Bo').endsWith('\u2068Bo\u2069'));
  });

  it('fall back to English with English plurals', () => {
    setLanguage('ja', undefined, ENGLISH, compileCatalog('ja', { 'people(count: number)': '' }));
    assert.equal(strings.people(1), '1 person');
  });

  it('take overrides literally, and pass functions their original arguments', () => {
    select('ar', {
      send: "'{Go}",
      draft: '',
      roles: { owner: 'boss' },
      added: (...args) => JSON.stringify(args),
    });
    assert.deepEqual(
      [strings.send, strings.draft, strings.roles.owner, strings.roles.guest],
      ["'{Go}", '', 'boss', 'ضيف'],
    );
    assert.equal(strings.added('Ana', ['Bo']), '["Ana",["Bo"]]');
  });
});
