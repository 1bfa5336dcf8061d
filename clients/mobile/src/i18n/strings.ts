/** The UI strings in the device's language. */
// Hermes has no `Intl.PluralRules`.
import 'intl-pluralrules';
import { compileWithEnglish } from './catalog.ts';
import { matchLanguage } from './languages.ts';
import { MESSAGES, type Messages } from './messages.gen.ts';

export const language = matchLanguage(new Intl.DateTimeFormat().resolvedOptions().locale);

export const strings = compileWithEnglish(
  language,
  MESSAGES[language] ?? {},
  MESSAGES['en'] ?? {},
) as Messages;
