/** Tracks the width of the window. */
import { useSyncExternalStore } from 'react';

/** A narrower window shows one region at a time, like a phone. */
export const TWO_REGIONS_PX = 720;

export function hasMinWidth(pixels: number): boolean {
  return matchMedia(`(min-width: ${pixels}px)`).matches;
}

export function useMinWidth(pixels: number): boolean {
  return useSyncExternalStore(subscribe, () => hasMinWidth(pixels));
}

function subscribe(fn: () => void): () => void {
  addEventListener('resize', fn);
  return () => removeEventListener('resize', fn);
}
