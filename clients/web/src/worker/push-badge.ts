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
  readonly uncounted?: 1;
  /** See `PushMarkers` in services/push/contract.ts. */
  readonly markers?: Readonly<Record<string, readonly [readThrough: number, shownFrom?: number]>>;
}

export interface HeldCount extends LocalCount {
  /** The server tracks whether a thread reply was read only if it has pushed the reply. */
  readonly isPushed?: boolean;
}

/** Equals the size of Activity, from which the title counts these messages. */
const HELD_MAX = 200;

/** `badge` is undefined if the icon keeps its badge. */
export function applyPush(
  before: readonly HeldCount[],
  push: PushCounts,
): { readonly held: readonly HeldCount[]; readonly badge: number | undefined } {
  const { kind, conversationId = '', sequence = 0, badge, titleCount = badge } = push;
  // A service's notice can have any field.
  if (kind !== 'message' && kind !== 'read') return { held: before, badge: undefined };
  const isSubject = (each: HeldCount): boolean =>
    each.conversationId === conversationId && each.sequence === sequence;
  const held = before.filter((each) =>
    isSubject(each) ? kind === 'message' : badge === undefined || isUnread(each, push),
  );
  if (push.uncounted && !held.some(isSubject))
    held.push({
      conversationId,
      kind: push.thread ? 'thread' : 'timeline',
      sequence,
      count: 1,
      isPushed: true,
    });
  const kept = held.slice(-HELD_MAX);
  const sum = kept.reduce((total, { count }) => total + count, 0);
  return { held: kept, badge: titleCount === undefined ? undefined : titleCount + sum };
}

function isUnread(
  { conversationId, kind, sequence, isPushed }: HeldCount,
  { markers }: PushCounts,
): boolean {
  const [readThrough = Infinity, shownFrom = Infinity] = markers?.[conversationId.slice(-6)] ?? [];
  return kind === 'timeline' ? sequence > readThrough : !isPushed || sequence >= shownFrom;
}
