import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, it } from 'mocha';
import { deAdminLayouts } from './de-admin-layouts.ts';
import { de } from './de.ts';
import { enAdminLayouts } from './en-admin-layouts.ts';
import { enAdmin } from './en-admin.ts';
import { resolveLanguage, resolveLocale } from './strings.ts';

const SOURCES = ['..', '../../../react/src'].map((path) =>
  fileURLToPath(new URL(path, import.meta.url)),
);

describe('languages', () => {
  it('use the chosen language, then the reader’s first supported language, then English', () => {
    assert.equal(resolveLanguage(undefined, ['fr-FR', 'de-AT', 'en-GB']), 'de');
    assert.equal(resolveLanguage(undefined, ['fr-FR']), 'en');
    assert.equal(resolveLanguage('en', ['de-DE']), 'en');
  });

  it('format times for the reader’s region, or for the chosen language if the reader does not list it', () => {
    assert.equal(resolveLocale(undefined, ['en-GB']), undefined);
    assert.equal(resolveLocale('en', ['de-DE', 'en-GB']), 'en-GB');
    assert.equal(resolveLocale('de', ['en-US']), 'de');
  });

  it('have no unused strings', () => {
    const code = SOURCES.flatMap((folder) =>
      readdirSync(folder, { recursive: true, encoding: 'utf8' })
        .filter((file) => /\.tsx?$/.test(file) && !file.startsWith('i18n'))
        .map((file) => readFileSync(join(folder, file), 'utf8')),
    ).join('\n');
    // The SDK's message summary receives the strings as its labels.
    const summary = readFileSync(
      new URL('../../../../core/message-summary.ts', import.meta.url),
      'utf8',
    );
    const readers = code + summary.replaceAll('labels.', 'strings.');
    const unused = Object.keys(de).filter(
      (name) => !new RegExp(`strings\\.${name}\\b`).test(readers),
    );
    assert.deepEqual(unused, []);
    const unusedAdmin = Object.keys(enAdmin).filter(
      (name) => !new RegExp(`adminStrings\\.${name}\\b`).test(code),
    );
    assert.deepEqual(unusedAdmin, []);
  });

  it('give each setting in the console its own label', () => {
    for (const layouts of [enAdminLayouts, deAdminLayouts])
      for (const { settingTexts } of Object.values(layouts)) {
        const labels = Object.values(settingTexts).map(([label]) => label);
        assert.deepEqual(
          labels.filter((label, index) => labels.indexOf(label) !== index),
          [],
        );
      }
  });

  it('address the current user with correct grammar in German', () => {
    assert.equal(de.added('Ana', ['du', 'Bo']), 'Ana hat dich und Bo hinzugefügt');
    assert.equal(de.added('du', ['Bo']), 'du hast Bo hinzugefügt');
    assert.equal(de.left(['du']), 'du bist ausgetreten');
  });
});
