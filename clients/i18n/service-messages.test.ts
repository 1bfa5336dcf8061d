import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { compileCatalog } from '../../core/portable/i18n/catalog.ts';
import { readMessages } from './read-messages.ts';

interface Strings {
  readonly you: string;
  added(by: string, who: string[]): string;
  made(by: string, name: string, isChannel: boolean): string;
}

const load = (language: string) =>
  compileCatalog(language, readMessages('components', language)) as Strings;

describe('service messages, which know no gender', () => {
  it('are passive in Arabic, and attach "you" to the verb', () => {
    const strings = load('ar');
    assert.equal(strings.added('Maya', [strings.you]), 'تمت إضافتك بواسطة \u2068Maya\u2069');
    assert.equal(strings.added('', [strings.you]), 'تمت إضافتك');
    assert.equal(strings.made(strings.you, '', false), 'أنشأت هذه الدردشة');
  });

  it('are in the past tense in Russian', () => {
    assert.equal(load('ru').made('Maya', 'sales', true), 'Maya создал(а) канал «sales»');
  });
});
