/** The layout that this user sees. */
import type { Layout } from '../chat/layout.ts';

const KEY = 'parley.layout';

export function useLayoutChoice(): Layout {
  return localStorage.getItem(KEY) === 'workspace' ? 'workspace' : 'messenger';
}
