/** The layout that this user sees. */
import type { Layout } from '../chat/layout.ts';

const KEY = 'parley.layout';

export function useLayoutChoice(): Layout {
  return readLayout();
}

/** The layout that this device last showed. Startup needs it before the client has opened. */
export function readLayout(): Layout {
  return localStorage.getItem(KEY) === 'workspace' ? 'workspace' : 'messenger';
}
