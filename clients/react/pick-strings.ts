import { globSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { compileCatalog } from '@parley/sdk/portable/i18n/catalog';

/** Returns a few strings in every language as JSON, for a script that is too small to load a catalog. */
export function pickStrings(root: string, keys: string): string {
  const cwd = join(root, 'src/i18n/messages');
  const entries = globSync('*.json', { cwd })
    .sort()
    .map((file) => {
      const language = basename(file, '.json');
      const messages = JSON.parse(readFileSync(join(cwd, file), 'utf8').trim()) as object;
      return [language, compileCatalog(language, messages)] as const;
    });
  return JSON.stringify(Object.fromEntries(entries), [
    ...entries.map(([id]) => id),
    ...keys.split(' '),
  ]);
}
