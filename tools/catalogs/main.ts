/** Checks the catalogs and regenerates their types. The build passes `--check`, which writes nothing. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  readCatalogFile,
  ROOT,
  SECTIONS,
  SHARED_FOLDER,
} from '../../clients/i18n/read-messages.ts';
import { APP_FOLDER, FOLDERS, readCatalog } from './catalogs.ts';
import { checkMessages } from './check.ts';
import { findDuplicates } from './duplicates.ts';
import { generateCatalogModules } from './modules.ts';

function report(place: string, problems: readonly string[]): void {
  for (const problem of problems) {
    process.stderr.write(`${place}: ${problem}\n`);
    process.exitCode = 1;
  }
}

for (const folder of FOLDERS) {
  const languages = readCatalog(folder);
  for (const [language, messages] of Object.entries(languages))
    report(`${folder}/${language}.json`, checkMessages(language, messages, languages['en'] ?? {}));
}
const readEnglish = (folder: string): object => readCatalogFile(`${folder}/en.json`);
report(
  'en.json',
  findDuplicates({
    shared: readEnglish(SHARED_FOLDER),
    components: readEnglish(SECTIONS.components),
    web: readEnglish(SECTIONS.web),
    app: readEnglish(APP_FOLDER),
  }),
);
if (!process.argv.includes('--check'))
  for (const [path, text] of generateCatalogModules()) writeFileSync(join(ROOT, path), text);
