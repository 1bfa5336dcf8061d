import { useEffect, useState } from 'react';
import { compileLanguage } from '../i18n/english.ts';
import { matchLanguage } from '@parley/sdk/portable/i18n/languages';
import { importMessages, setLanguage, type Translation } from '../i18n/strings.ts';
import { useEffectEvent } from '../ui/use-effect-event.ts';

export interface LanguageOptions {
  /** A language tag, such as `de`. A language that is not built in uses English, except for its `strings`. */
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
  const apply = useEffectEvent((id: string, messages: object = {}) => {
    setLanguage(id, checkLocale(locale), compileLanguage(id, messages), strings);
    setApplied(key);
  });
  useEffect(() => {
    const id = matchLanguage(language);
    if (id === 'en') return apply(id);
    let isCurrent = true;
    importMessages(id).then(
      (module) => isCurrent && apply(id, module.default),
      () => isCurrent && apply('en'),
    );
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
