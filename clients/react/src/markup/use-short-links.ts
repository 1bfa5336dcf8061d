/** Loads the detection of addresses without a scheme when a text may contain one. Until then, they are plain text. */
import { lazyModule } from '../ui/lazy-module.ts';
import type { LinkFinder } from '@parley/sdk/markup';

const useModule = lazyModule(() => import('@parley/sdk/short-links'));

export function useShortLinks(text: string): LinkFinder | undefined {
  const isNeeded = /\.\S|@/.test(text);
  const module = useModule(isNeeded);
  return isNeeded ? module?.findShortLinks : undefined;
}
