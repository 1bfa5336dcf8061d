/** Presence labels. */
import type { Presence } from '@parley/sdk';
import { getAvailability } from '@parley/sdk/internal';
import { strings } from '../i18n/strings.ts';

export function formatPresence(
  presence: Presence | undefined,
  timeOf: (timeMs: number) => string,
): string {
  const there = getAvailability(presence);
  if (there !== undefined) return strings.there[there];
  const { lastSeenTimeMs } = presence ?? {};
  return lastSeenTimeMs === undefined ? '' : strings.lastSeen(timeOf(lastSeenTimeMs));
}
