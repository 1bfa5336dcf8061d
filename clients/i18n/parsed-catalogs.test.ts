import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { compileCatalog, parseCatalog, parseKey } from '../../core/portable/i18n/catalog.ts';
import { LANGUAGES } from '../../core/portable/i18n/languages.ts';
import { readMessages, type Section, SECTIONS } from './read-messages.ts';

const SAMPLES: Readonly<Record<string, unknown>> = { number: 2, boolean: true };

/** Formats every message, with the reader as each person. */
function formatAll(catalog: object, compiled: object, you: unknown): unknown[] {
  return Object.entries(catalog).flatMap(([key, value]: [string, unknown]) => {
    const [name, ...parameters] = parseKey(key);
    const member: unknown = Reflect.get(compiled, name);
    if (typeof value === 'object' && value !== null) return formatAll(value, member as object, you);
    if (typeof member !== 'function') return [member];
    const values = parameters.map(([, type]) =>
      type === 'list' ? ['Ana', 'Bo', you] : (SAMPLES[type] ?? you),
    );
    return [Reflect.apply(member, undefined, values) as unknown];
  });
}

describe('a catalog that the build has parsed', () => {
  it('gives the same texts in every language', () => {
    for (const language of Object.keys(LANGUAGES))
      for (const section of Object.keys(SECTIONS) as Section[]) {
        const catalog = readMessages(section, language);
        const you: unknown = Reflect.get(catalog, 'you') ?? 'Cy';
        const parsed = JSON.parse(JSON.stringify(parseCatalog(catalog))) as object;
        assert.notDeepEqual(parsed, catalog);
        assert.deepEqual(
          formatAll(catalog, compileCatalog(language, parsed), you),
          formatAll(catalog, compileCatalog(language, catalog), you),
        );
      }
  });
});
