/** The components include English, so that they have text even if a language fails to download. */
import { compileCatalog, compileWithEnglish } from '@parley/sdk/portable/i18n/catalog';
import messages from './messages/en.json' with { type: 'json' };

export const ENGLISH = compileCatalog('en', messages);

export function compileLanguage(language: string, catalog: object): object {
  return language === 'en' ? ENGLISH : compileWithEnglish(language, catalog, messages);
}
