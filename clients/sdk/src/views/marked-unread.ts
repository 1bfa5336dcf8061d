/**
 * The messages that the user has marked as unread. A mark adds to the unread counts and leaves the read marker alone, so
 * senders keep their read receipts. `syncUserData` supplies the marks.
 */
import type { ConversationId, Sequence } from '../protocol/contract.ts';
import { Cell } from '../store.ts';

export interface UnreadMark {
  readonly conversationId: ConversationId;
  /** Set if the mark is in a thread. */
  readonly threadRoot?: Sequence;
  /** The first message that counts as unread. */
  readonly from: Sequence;
  /** The mark ends when the read marker passes this sequence number. */
  readonly through: Sequence;
  readonly count: number;
  readonly mentions: number;
  readonly timeMs: number;
}

interface UnreadState {
  readonly readThrough: Sequence;
  readonly unread: number;
  readonly mentions: number;
  readonly unreadFrom?: Sequence;
}

export class MarkedUnread {
  readonly marks: Cell<readonly UnreadMark[]> = new Cell<readonly UnreadMark[]>([]);
  /** Deletes a mark on all of the user's devices. */
  onClear: ((mark: UnreadMark) => void) | undefined;
  /** Called after the client has applied changes to any conversation. */
  onSynced: (() => void) | undefined;

  find(id: ConversationId, threadRoot?: Sequence): UnreadMark | undefined {
    return this.marks
      .get()
      .find((mark) => mark.conversationId === id && mark.threadRoot === threadRoot);
  }

  clear(id: ConversationId, threadRoot?: Sequence): void {
    const mark = this.find(id, threadRoot);
    if (mark !== undefined) this.onClear?.(mark);
  }
}

export function withUnreadMark<T extends UnreadState>(
  state: T,
  mark: UnreadMark | undefined,
): T & UnreadState {
  if (mark === undefined || state.readThrough > mark.through) return state;
  // Until the read marker reaches the marked message, the server's counts include the mark's.
  const combine = (real: number, marked: number): number =>
    state.readThrough < mark.from ? Math.max(real, marked) : real + marked;
  return {
    ...state,
    unread: combine(state.unread, mark.count),
    mentions: combine(state.mentions, mark.mentions),
    unreadFrom: mark.from,
  };
}
