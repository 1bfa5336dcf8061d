/** Computes the icon's badge while the app is closed: the server's count, plus the messages that only this device counts. */
import type { LocalCount } from '@parley/sdk';

/** The fields of a push payload that affect the badge (docs/administer/push.md). */
export interface PushCounts {
  readonly kind?: 'message' | 'read' | 'notice' | 'test' | 'call';
  readonly conversationId?: string;
  readonly sequence?: number;
  /** Set if the message appears only in a thread. */
  readonly thread?: 1;
  readonly badge?: number;
  readonly titleCount?: number;
  readonly extraCount?: number;
  /** See `PushMarkers` in services/push/contract.ts. */
  readonly markers?: Readonly<Record<string, readonly [readThrough: number, repliesFrom?: number]>>;
}

/** `badge` is undefined if the icon keeps its badge. */
export function applyPush(
  before: readonly LocalCount[],
  { kind, badge, titleCount = badge, extraCount = 0, markers }: PushCounts,
): { readonly held: readonly LocalCount[]; readonly badge: number | undefined } {
  // A service's notice can have any field.
  if ((kind !== 'message' && kind !== 'read') || titleCount === undefined)
    return { held: before, badge: undefined };
  const held = before.filter((each) => {
    const [readThrough = Infinity] = markers?.[each.conversationId.slice(-6)] ?? [];
    return each.kind === 'timeline' ? each.sequence > readThrough : each.kind === 'marked';
  });
  return { held, badge: held.reduce((sum, { count }) => sum + count, titleCount + extraCount) };
}
