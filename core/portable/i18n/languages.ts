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

const TAGS_MAX = 32;

/** Returns the first supported language among tags such as `de-AT` or `de_DE`, or in an `Accept-Language` header, or English. */
export function matchLanguage(...preferred: readonly string[]): string {
  const tags = preferred.join().replace(/_/g, '-');
  // `zh` is Simplified Chinese. Readers of Traditional Chinese get it only if they list it explicitly.
  const isTraditional = /\bzh-(hant|tw|hk|mo)\b/i.test(tags);
  const supported = Object.keys(LANGUAGES).sort((a, b) => b.length - a.length);
  const match = (tag: string): string[] =>
    supported.filter((id) => {
      const pattern = id === 'zh' && isTraditional ? 'zh-(hans|cn|sg)' : id;
      return new RegExp(`^\\s*${pattern}\\b`, 'i').test(tag);
    });
  return tags.split(',', TAGS_MAX).flatMap(match)[0] ?? 'en';
}

export function getDirection(language: string): 'ltr' | 'rtl' {
  return LANGUAGES[language]?.direction ?? 'ltr';
}
