/** The UI strings in the device's language. */
// Hermes has no `Intl.PluralRules`.
import 'intl-pluralrules';
import { compileCatalog, mergeStrings } from './catalog.ts';
import { matchLanguage } from './languages.ts';
import { MESSAGES, type Messages } from './messages.gen.ts';

export const language = matchLanguage(new Intl.DateTimeFormat().resolvedOptions().locale);

const [english, own] = ['en', language].map((id) => compileCatalog(id, MESSAGES[id] ?? {}));
export const strings = mergeStrings(english, own) as Messages;
