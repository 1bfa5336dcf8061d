/** Returns -1 in a right-to-left layout, and 1 otherwise. */
export function getFlip(element: EventTarget | null): number {
  return getComputedStyle(element as Element).direction === 'rtl' ? -1 : 1;
}
