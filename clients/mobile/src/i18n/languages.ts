// Copied from core/i18n/languages.ts by `npm run generate`; do not edit.
/** The languages of every client, email and push. docs/contribute/translating.md explains how to add one. */

interface Language {
  /** The language's native name, so that its speakers can find it. */
  readonly name: string;
  readonly direction?: 'rtl';
  readonly isMachineTranslated?: true;
}

export const LANGUAGES: Readonly<Record<string, Language>> = {
  en: { name: 'English' },
  de: { name: 'Deutsch' },
  es: { name: 'Español', isMachineTranslated: true },
  fr: { name: 'Français', isMachineTranslated: true },
  pt: { name: 'Português (Brasil)', isMachineTranslated: true },
  ru: { name: 'Русский', isMachineTranslated: true },
  hi: { name: 'हिन्दी', isMachineTranslated: true },
  zh: { name: '简体中文', isMachineTranslated: true },
  ja: { name: '日本語', isMachineTranslated: true },
  ar: { name: 'العربية', direction: 'rtl', isMachineTranslated: true },
};

/** Returns the first supported language among tags such as `de-AT` or `de_DE`, or English. */
export function matchLanguage(...preferred: readonly string[]): string {
  const supported = Object.keys(LANGUAGES).sort((a, b) => b.length - a.length);
  const match = (tag: string): string[] =>
    supported.filter((id) => new RegExp(`^\\s*${id}\\b`, 'i').test(tag.replace(/_/g, '-')));
  return preferred.flatMap(match)[0] ?? 'en';
}

export function getDirection(language: string): 'ltr' | 'rtl' {
  return LANGUAGES[language]?.direction ?? 'ltr';
}
