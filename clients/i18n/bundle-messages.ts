/** Prepares the catalogs for the browser builds. */
import { globSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { Plugin } from 'vite';
import { compileCatalog, parseCatalog } from '../../core/portable/i18n/catalog.ts';
import { readMessages, ROOT, type Section, SECTIONS, SHARED_FOLDER } from './read-messages.ts';

/** Completes each imported catalog with its shared section, so that sharing adds no request and no unused message. */
export function addSharedMessages(): Plugin {
  return {
    name: 'parley:add-shared-messages',
    load: {
      filter: { id: /\/i18n\/messages\/[\w-]+\.json$/ },
      handler(id) {
        const sections = Object.keys(SECTIONS) as Section[];
        const section = sections.find((each) => dirname(id).endsWith(SECTIONS[each]));
        if (section === undefined) return undefined;
        this.addWatchFile(join(ROOT, SHARED_FOLDER, basename(id)));
        return JSON.stringify(sortByText(readMessages(section, basename(id, '.json'))));
      },
    },
  };
}

/** Parses the catalogs during the build, and leaves out the ICU parser, which is much larger than its output. */
export function parseMessages(): Plugin {
  const parser = '@formatjs/icu-messageformat-parser';
  return {
    name: 'parley:parse-messages',
    enforce: 'pre',
    resolveId: {
      filter: { id: new RegExp(`^${parser}$`) },
      handler(_id, importer) {
        return this.resolve(`${parser}/no-parser.js`, importer);
      },
    },
    transform: {
      filter: { id: /\/i18n\/(?:messages|console)\/[\w-]+\.json$/ },
      handler: (code) => JSON.stringify(parseCatalog(JSON.parse(code))),
    },
  };
}

/** Similar messages compress better next to each other. Groups keep their inner order, which some menus show. */
function sortByText(messages: object): object {
  const entries = Object.entries(messages);
  return Object.fromEntries(
    entries.sort(([, a], [, b]) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1)),
  );
}

/** Returns a few strings in every language as JSON, for a script that is too small to load a catalog. */
export function pickStrings(section: Section, keys: string): string {
  const entries = globSync('*.json', { cwd: join(ROOT, SECTIONS[section]) })
    .map((file) => basename(file, '.json'))
    .sort()
    .map((id) => [id, compileCatalog(id, readMessages(section, id))] as const);
  return JSON.stringify(Object.fromEntries(entries), [
    ...entries.map(([id]) => id),
    ...keys.split(' '),
  ]);
}
