/** Checks the catalogs and regenerates their types. The build passes `--check`, which writes nothing. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CATALOGS, readCatalog, ROOT } from './catalogs.ts';
import { checkMessages } from './check.ts';
import { generateCatalogModules } from './modules.ts';

for (const catalog of CATALOGS) {
  const languages = readCatalog(catalog);
  for (const [language, messages] of Object.entries(languages))
    for (const problem of checkMessages(language, messages, languages['en'] ?? {})) {
      process.stderr.write(`${catalog.folder}/${language}.json: ${problem}\n`);
      process.exitCode = 1;
    }
}
if (!process.argv.includes('--check'))
  for (const [path, text] of generateCatalogModules()) writeFileSync(join(ROOT, path), text);
