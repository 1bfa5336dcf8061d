/** The console's strings, in the page's language. They are bundled with the console, because few users open it. */
import type { enAdminLayouts } from '../i18n/en-admin-layouts.ts';
import { useCachedLayout } from '../settings/layout-cache.ts';

type LayoutStrings = typeof enAdminLayouts;

const LANGUAGES: Readonly<Record<string, () => Promise<LayoutStrings>>> = {
  en: async () => (await import('../i18n/en-admin-layouts.ts')).enAdminLayouts,
  de: async () => (await import('../i18n/de-admin-layouts.ts')).deAdminLayouts,
};

export const adminStrings = {} as LayoutStrings['messenger'];
let loaded: LayoutStrings | undefined;

export async function loadAdminStrings(): Promise<void> {
  const load = LANGUAGES[document.documentElement.lang] ?? LANGUAGES['en'];
  loaded = await load?.();
  Object.assign(adminStrings, loaded?.messenger);
}

/** Switches `adminStrings` to the user's layout. Call this in the console's root, so that a change renders every page. */
export function useLayoutStrings(): void {
  const layout = useCachedLayout();
  Object.assign(adminStrings, loaded?.[layout]);
}
