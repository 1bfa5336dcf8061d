import { compileCatalog, compileWithEnglish, isParsed } from '@parley/sdk/portable/i18n/catalog';

/** The languages that this page has downloaded. */
export const loadedLanguages = new Set<string>();

/** Downloads English only if the language has fewer than `count` messages, or fails to download. */
export async function loadCatalog(
  language: string,
  count: number,
  importMessages: (language: string) => Promise<unknown>,
): Promise<unknown> {
  const load = async (id: string): Promise<object> => {
    loadedLanguages.add(id);
    return ((await importMessages(id)) as { default: object }).default;
  };
  const own = await load(language).catch(() => ({}));
  return countMessages(own) < count
    ? compileWithEnglish(language, own, await load('en'))
    : compileCatalog(language, own);
}

function countMessages(value: unknown): number {
  if (typeof value !== 'object' || value === null || isParsed(value)) return value ? 1 : 0;
  return Object.values(value).reduce<number>((sum, member) => sum + countMessages(member), 0);
}
