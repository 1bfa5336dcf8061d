/** The UI strings in the device's language. */
// Hermes has no `Intl.PluralRules`.
import 'intl-pluralrules';
import { compileWithEnglish, mergeStrings } from '@parley/sdk/portable/i18n/catalog';
import { matchLanguage } from '@parley/sdk/portable/i18n/languages';
import { MESSAGES, type Messages, SHARED } from './messages.gen.ts';

export const language = matchLanguage(new Intl.DateTimeFormat().resolvedOptions().locale);

export const strings = compileWithEnglish(
  language,
  collectMessages(language),
  collectMessages('en'),
) as Messages;

/** Merges the sections of the shared catalog with the app's own messages. */
function collectMessages(id: string): object {
  const { components, web }: { components?: object; web?: object } = SHARED[id] ?? {};
  return [components, web, MESSAGES[id]].reduce<unknown>(mergeStrings, {}) as object;
}
