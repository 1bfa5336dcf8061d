/** The console's strings, in the page's language. They are bundled with the console, because few users open it. */
import type { enAdmin } from '../i18n/en-admin.ts';

type AdminStrings = typeof enAdmin;

const LANGUAGES: Readonly<Record<string, () => Promise<AdminStrings>>> = {
  en: async () => (await import('../i18n/en-admin.ts')).enAdmin,
  de: async () => (await import('../i18n/de-admin.ts')).deAdmin,
};

export const adminStrings = {} as AdminStrings;

export async function loadAdminStrings(): Promise<void> {
  const load = LANGUAGES[document.documentElement.lang] ?? LANGUAGES['en'];
  Object.assign(adminStrings, await load?.());
}
