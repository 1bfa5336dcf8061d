/** The console's strings, in the page's language. They are bundled with the console, because few users open it. */
import { mergeStrings } from '@parley/sdk/portable/i18n/catalog';
import { MESSAGE_COUNT, type Messages } from '../i18n/console.gen.ts';
import { loadCatalog } from '../i18n/load-catalog.ts';
import { useCachedLayout } from '../layout/layout-cache.ts';

export const adminStrings = {} as Messages;
let loaded: Record<string, unknown> | undefined;

export async function loadAdminStrings(): Promise<void> {
  const load = (id: string): Promise<unknown> => import(`../i18n/console/${id}.json`);
  const messenger = await loadCatalog(document.documentElement.lang, MESSAGE_COUNT, load);
  Object.assign(adminStrings, messenger);
  // The workspace layout calls groups channels.
  loaded = { messenger, workspace: mergeStrings(messenger, adminStrings.inWorkspace) };
}

/** Switches `adminStrings` to the user's layout. Call this in the console's root, so that a change renders every page. */
export function useLayoutStrings(): void {
  const layout = useCachedLayout();
  Object.assign(adminStrings, loaded?.[layout]);
}
