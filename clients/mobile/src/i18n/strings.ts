/** The UI strings in the device's language. */
// Hermes has no `Intl.PluralRules`.
import 'intl-pluralrules';
import { compileWithEnglish } from '@parley/sdk/portable/i18n/catalog';
import { matchLanguage } from '@parley/sdk/portable/i18n/languages';
import { MESSAGES, type Messages } from './messages.gen.ts';

export const language = matchLanguage(new Intl.DateTimeFormat().resolvedOptions().locale);

export const strings = compileWithEnglish(
  language,
  MESSAGES[language] ?? {},
  MESSAGES['en'] ?? {},
) as Messages;
