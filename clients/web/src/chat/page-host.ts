/** The host for every screen, including those before sign-in. */
import { addScreen } from '../navigation/back-stack.ts';
import type { Host } from '@parley/react/internal/ui/host.ts';

export const PAGE_HOST: Host = { addScreen, restart: reloadToList };

/** Reloads the page with the conversation list showing, because the open conversation might fail to render again. */
function reloadToList(): void {
  history.replaceState(null, '', location.pathname);
  location.reload();
}
