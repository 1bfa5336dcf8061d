/** Reads the files of a catalog for builds, checks and tests. */
import { isUtf8 } from 'node:buffer';
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { mergeStrings } from '../../core/portable/i18n/catalog.ts';
import { decodeStrictly } from '../../core/portable/text/strict-decoder.ts';

/** Each section of the shared catalog completes one of these catalogs. The mobile app reads both sections. */
export const SECTIONS = {
  components: 'clients/react/src/i18n/messages',
  web: 'clients/web/src/i18n/messages',
} as const;
export type Section = keyof typeof SECTIONS;

export const SHARED_FOLDER = 'clients/i18n/messages';
export const ROOT = join(import.meta.dirname, '../..');

/** Returns a client's own messages together with its section of the shared catalog. */
export function readMessages(section: Section, language: string): object {
  const shared: Partial<Record<Section, object>> = readCatalogFile(
    `${SHARED_FOLDER}/${language}.json`,
  );
  return mergeStrings(
    shared[section],
    readCatalogFile(`${SECTIONS[section]}/${language}.json`),
  ) as object;
}

/** Reads one JSON file. A relative path starts at the root of the repository. */
export function readCatalogFile(path: string): object {
  const bytes = readFileSync(resolve(ROOT, path));
  const text = decodeStrictly(bytes);
  // The mobile app's bundler imports these files, and it reads only UTF-8.
  if (text === undefined || !isUtf8(bytes))
    throw new Error(`${path} is not UTF-8: it is in another encoding. Save it as UTF-8.`);
  try {
    return JSON.parse(text) as object;
  } catch (cause) {
    throw new Error(`${path} is not valid JSON`, { cause });
  }
}
