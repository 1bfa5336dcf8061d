/** The UI strings in the page's language. */
import { mergeStrings } from '@parley/sdk/portable/i18n/catalog';
import type { Messages } from './messages.gen.ts';

export type Strings = Messages;

type Nested<T> = {
  readonly [K in keyof T]?: T[K] extends ((...args: never[]) => unknown) | readonly unknown[]
    ? T[K]
    : T[K] extends object
      ? Nested<T[K]>
      : T[K];
};

/** Any subset of the strings. */
export type Translation = Nested<Strings>;

const page = { language: 'en', locale: undefined as string | undefined };

/** The active strings. Components that are already mounted do not notice a change. */
export const strings = {} as Strings;

/** Later translations take precedence. */
export function setLanguage(
  language: string,
  locale: string | undefined,
  ...translations: unknown[]
): void {
  Object.assign(page, { language, locale });
  Object.assign(strings, translations.reduce(mergeStrings));
}

export function getLanguage(): string {
  return page.language;
}

/** The locale for times and dates, or undefined for the browser's default. */
export function getLocale(): string | undefined {
  return page.locale;
}

export function importMessages(language: string): Promise<{ default: object }> {
  return import(`./messages/${language}.json`) as Promise<{ default: object }>;
}
