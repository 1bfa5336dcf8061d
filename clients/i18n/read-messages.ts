/** Reads the files of a catalog for builds, checks and tests. */
import { isUtf8 } from 'node:buffer';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';
import type * as Detector from 'jschardet';
import { mergeStrings } from '../../core/portable/i18n/catalog.ts';
import { chooseEncoding } from '../../core/portable/text/likely-encoding.ts';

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
  // UTF-16 without a byte order mark can be valid UTF-8.
  if (bytes.includes(0) || !isUtf8(bytes))
    throw new Error(
      `${path} is not UTF-8. It seems to be ${guessEncoding(bytes)}. Save it as UTF-8.`,
    );
  try {
    return JSON.parse(new TextDecoder().decode(bytes)) as object;
  } catch (cause) {
    throw new Error(`${path} is not valid JSON`, { cause });
  }
}

function guessEncoding(bytes: Buffer): string {
  if (bytes.includes(0)) return 'utf-16';
  // The detector is large, so only this error loads it.
  const { detectAll } = createRequire(import.meta.url)('jschardet') as typeof Detector;
  const values = bytes.toString('latin1').match(/[^"]*[\x80-\xff][^"]*/g) ?? [];
  const sample = Buffer.from(values.join('\n'), 'latin1');
  return chooseEncoding(sample, detectAll(sample, { minimumThreshold: 0 }));
}
