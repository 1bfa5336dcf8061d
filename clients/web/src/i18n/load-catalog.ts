import { compileCatalog, mergeStrings } from '@parley/react/internal/i18n/catalog.ts';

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
    return compileCatalog(id, ((await importMessages(id)) as { default: object }).default);
  };
  const own = await load(language).catch(() => ({}));
  return countMessages(own) < count ? mergeStrings(await load('en'), own) : own;
}

function countMessages(value: unknown): number {
  if (typeof value !== 'object' || value === null) return value ? 1 : 0;
  return Object.values(value).reduce<number>((sum, member) => sum + countMessages(member), 0);
}
