import { useEffect, useState } from 'react';
import { enChat } from '../i18n/en-chat.ts';
import { addEnglish, setLanguage, type Translation } from '../i18n/strings.ts';
import { useEffectEvent } from '../ui/use-effect-event.ts';

export interface LanguageOptions {
  /** English and German are built in. Any other language uses English, except for its `strings`. */
  readonly language?: string | undefined;
  /** The locale for times and dates. Default: the browser's. */
  readonly locale?: string | undefined;
  /** Replaces any of the built-in strings. */
  readonly strings?: Translation | undefined;
}

/** Sets the page's strings. Returns a key that changes with them, or undefined until they have loaded. */
export function useLanguage({
  language = 'en',
  locale,
  strings,
}: LanguageOptions): string | undefined {
  // An inline `strings` is a new object on every render.
  const key = JSON.stringify([language, locale, strings], (_, value: unknown) =>
    typeof value === 'function' ? String(value) : value,
  );
  const [applied, setApplied] = useState<string>();
  const apply = useEffectEvent((builtIn?: Translation) => {
    addEnglish(enChat);
    setLanguage(checkLocale(locale), builtIn, strings);
    setApplied(key);
  });
  useEffect(() => {
    if (!/^de\b/i.test(language)) return apply();
    let isCurrent = true;
    void import('../i18n/de.ts')
      .catch(() => undefined)
      .then((module) => isCurrent && apply(module?.de));
    return () => void (isCurrent = false);
  }, [key, language]);
  return applied;
}

/** Backends often write `de_DE`. */
function checkLocale(locale: string | undefined): string | undefined {
  try {
    return Intl.getCanonicalLocales(locale?.replaceAll('_', '-'))[0];
  } catch {
    // oxlint-disable-next-line no-console -- for the host's developer
    console.error(`Parley: "${locale}" is not a locale. Use a language tag, such as en-GB.`);
    return undefined;
  }
}
