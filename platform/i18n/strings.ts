/** The text that the server writes for users, in each language. */
import { compileWithEnglish } from '../../core/portable/i18n/catalog.ts';
import { matchLanguage } from '../../core/portable/i18n/languages.ts';
import { MESSAGES, type Messages } from './messages.gen.ts';

export type ServerStrings = Messages & { readonly language: string };

const compiled = new Map<string, ServerStrings>();

/** `tag` is a browser language tag, such as `de-AT`. Unsupported languages and missing messages use English. */
export function getStrings(tag = ''): ServerStrings {
  const language = compiled.has(tag) ? tag : tag === '' ? 'en' : matchLanguage(tag);
  let strings = compiled.get(language);
  if (strings === undefined) {
    const merged = compileWithEnglish(language, MESSAGES[language] ?? {}, MESSAGES['en'] ?? {});
    strings = { ...(merged as Messages), language };
    compiled.set(language, strings);
  }
  return strings;
}
