/** The counts in a push payload (docs/administer/push.md). */
export interface PushCounts {
  readonly badge?: number;
  readonly titleCount?: number;
}

/** Returns undefined if the icon keeps its badge. A service's notice has no `badge`, but can have any other field. */
export function getPushBadge({ badge, titleCount }: PushCounts): number | undefined {
  return badge === undefined ? undefined : (titleCount ?? badge);
}
