import type { Found } from '../../client-interface.ts';

/** Returns the text that explains an `incomplete` search. */
export function describeIncompleteSearch(
  { incompleteBecause }: Found,
  strings: Readonly<Record<'searchIncomplete' | 'searchLocked' | 'searchUnreadable', string>>,
): string {
  if (incompleteBecause === undefined) return strings.searchIncomplete;
  return incompleteBecause === 'locked' ? strings.searchLocked : strings.searchUnreadable;
}
