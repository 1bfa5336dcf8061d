/** The UI strings in the user's language. They extend the strings of `@parley/react`. */
import { getDirection, LANGUAGES, matchLanguage } from '@parley/sdk/portable/i18n/languages';
import { MESSAGE_COUNT as SHARED_COUNT } from '@parley/react/internal/i18n/messages.gen.ts';
import * as shared from '@parley/react/internal/i18n/strings.ts';
import { loadCatalog } from './load-catalog.ts';
import { MESSAGE_COUNT, type Messages } from './messages.gen.ts';

export type Strings = shared.Strings & Messages;

export const LANGUAGE_KEY = 'parley.language';

/** The active strings. The language is fixed from the first render until the page reloads. */
export const strings = shared.strings as Strings;

/** Returns the language chosen on this device, or undefined to use the browser's language. */
export function getChosenLanguage(): string | undefined {
  try {
    const kept = localStorage.getItem(LANGUAGE_KEY);
    return kept !== null && kept in LANGUAGES ? kept : undefined;
  } catch {
    // The browser blocks storage.
    return undefined;
  }
}

/** Call this before rendering anything. */
export async function loadStrings(): Promise<void> {
  const chosen = getChosenLanguage();
  const language = chosen ?? matchLanguage(...navigator.languages);
  Object.assign(document.documentElement, { lang: language, dir: getDirection(language) });
  const catalogs = await Promise.all([
    loadCatalog(language, SHARED_COUNT, shared.importMessages),
    loadCatalog(language, MESSAGE_COUNT, (id) => import(`./messages/${id}.json`)),
  ]);
  shared.setLanguage(language, resolveLocale(chosen, navigator.languages), ...catalogs);
}

/**
 * Returns the locale for formatting times and dates in the user's region, or undefined to use the browser's default. If
 * the chosen language is not among the browser's preferred languages, its default locale is used.
 */
export function resolveLocale(
  chosen: string | undefined,
  preferred: readonly string[],
): string | undefined {
  if (chosen === undefined) return undefined;
  return preferred.find((each) => getBaseLanguage(each) === chosen) ?? chosen;
}

function getBaseLanguage(locale: string): string {
  return locale.toLowerCase().split('-')[0] ?? '';
}
