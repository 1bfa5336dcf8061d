/** The components include English, so that they have text even if a language fails to download. */
import { compileCatalog, compileWithEnglish } from '@parley/sdk/portable/i18n/catalog';
// The build adds the shared messages of clients/i18n to this file, and to those of the other languages.
import messages from './messages/en.json' with { type: 'json' };

const ENGLISH = compileCatalog('en', messages);

export function compileLanguage(language: string, catalog: object): object {
  return language === 'en' ? ENGLISH : compileWithEnglish(language, catalog, messages);
}
