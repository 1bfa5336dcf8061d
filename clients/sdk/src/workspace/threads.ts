/** Opens a thread as a `Conversation`, so that code written for conversations also works in threads. */
import type { Conversation, Info } from '../conversation-interface.ts';
import type { Engine } from '../engine.ts';
import type { Sequence, UserId } from '../protocol/contract.ts';
import type { ThreadSummary } from '../protocol/thread-contract.ts';
import { Cell, Derived, isShallowEqual, type Store } from '../store.ts';
import type { LiveConversation } from '../views/conversation.ts';
import { withUnreadMark } from '../views/marked-unread.ts';
import { getThreadMarkers } from './thread-markers.ts';
import { ThreadTimeline } from './thread-timeline.ts';

/**
 * `timeline`, `draft`, `send`, `previews`, `markRead`, `info.unread` and `info.readThrough` apply to the thread. Threads have no
 * typing indicator. Everything else applies to the conversation.
 */
export interface Thread extends Conversation {
  readonly threadRoot: Sequence;
  /** Stays current while one of the thread's timelines is open. */
  readonly summary: Store<ThreadSummary>;
  /** Whether the next reply is also sent to the conversation. Sending resets it. */
  readonly broadcast: Store<boolean> & { set(isOn: boolean): void };
  /** Follows or unfollows the thread on all of this user's devices. */
  setFollowing(isFollowing: boolean): Promise<void>;
}

/** `root` is the sequence number of a message that is not itself a thread reply. */
export function openThread(conversation: Conversation, root: Sequence): Thread {
  const parent = conversation as LiveConversation;
  const draft = parent.context.createDraft(`${parent.id}/${root}`);
  const state = new ThreadState(parent, root);
  const broadcast = new Cell(false);
  const overrides: Partial<Thread> = {
    threadRoot: root,
    draft,
    broadcast,
    summary: state.summary,
    info: deriveInfo(parent, root, state.summary),
    typing: new Cell<readonly UserId[]>([]),
    previews: filterPreviews(parent, root),
    setTyping: () => undefined,
    markRead: (sequence) => {
      if (parent.context.mayWrite()) parent.context.markedUnread.clear(parent.id, root);
      state.markRead(sequence);
    },
    setFollowing: (following) => state.setFollowing(following),
    edit: (key, content) => parent.edit(key, content, draft),
    send: (content, options) => {
      const reply = {
        ...content,
        threadRoot: root,
        ...(broadcast.get() && { threadBroadcast: true }),
      };
      const sent = parent.send(reply, options, draft);
      broadcast.set(false);
      return sent;
    },
    timeline: (at = 'latest', options = {}) => {
      const timeline = new ThreadTimeline(parent, root, {
        onSummary: (summary, lacksUnread) => state.setSummary(summary, lacksUnread),
        markRead: (sequence) => state.markRead(sequence),
        holdRead: (isHeld) => state.holdRead(isHeld),
        onOnline: () => state.reportRead(),
        onClose: () => draft.flush(),
      });
      return parent.attach(timeline, at, options);
    },
  };
  // Methods must be bound to the conversation, because they use its private fields.
  return new Proxy(overrides as Thread, {
    get: (own, name): unknown => {
      if (name in own) return Reflect.get(own, name);
      const value: unknown = Reflect.get(parent, name);
      return typeof value === 'function' ? value.bind(parent) : value;
    },
  });
}

/** Marks the replies in a followed thread's summary as read, without loading them. */
export function markThreadRead(
  conversation: Conversation,
  root: Sequence,
  summary: ThreadSummary,
): void {
  const state = new ThreadState(conversation as LiveConversation, root);
  state.setSummary(summary);
  state.markRead(summary.lastSequence ?? 0);
}

function filterPreviews({ previews }: Conversation, root: Sequence): Thread['previews'] {
  const derived = new Derived(() => previews.get().filter(({ threadRoot }) => threadRoot === root));
  return {
    get: () => {
      derived.invalidate();
      return derived.get();
    },
    subscribe: (fn) => previews.subscribe(fn),
  };
}

function deriveInfo(
  { id, info, context: { markedUnread } }: LiveConversation,
  root: Sequence,
  summary: Store<ThreadSummary>,
): Store<Info> {
  const derived = new Derived<Info>(() => {
    const { unreadCount: unread = 0, readThrough = 0 } = summary.get();
    const { unreadFrom: _unreadFrom, ...shared } = info.get();
    const own = { ...shared, unread, readThrough, mentions: 0, markedUnread: false };
    return withUnreadMark(own, markedUnread.find(id, root));
  });
  return {
    get: () => {
      derived.invalidate();
      return derived.get();
    },
    subscribe: (fn) => {
      const stops = [info, summary, markedUnread.marks].map((store) => store.subscribe(fn));
      return () => stops.forEach((stop) => stop());
    },
  };
}

/** This user's follow state and read marker in one thread. */
class ThreadState {
  readonly summary = new Cell<ThreadSummary>({}, isShallowEqual);
  readonly #parent: LiveConversation;
  readonly #root: Sequence;
  #read: Sequence = 0;
  #reported: Sequence = 0;
  #isHeld = false;
  #lacksUnread = false;

  constructor(parent: LiveConversation, root: Sequence) {
    this.#parent = parent;
    this.#root = root;
  }

  setSummary(summary: ThreadSummary, lacksUnread = false): void {
    this.#lacksUnread = lacksUnread;
    const wasFollowing = this.summary.get().following;
    this.summary.set(summary);
    if (!wasFollowing) this.reportRead();
  }

  markRead(sequence: Sequence): void {
    this.#read = Math.max(this.#read, sequence);
    this.reportRead();
  }

  holdRead(isHeld: boolean): void {
    this.#isHeld = isHeld;
    this.reportRead();
  }

  /**
   * Only followers have a read marker. A marker waits for a connection if it is encrypted, because it has to be checked,
   * or if it could cover unread replies that the device could not load.
   */
  reportRead(): void {
    const { following, readThrough = 0 } = this.summary.get();
    const { context, id, info } = this.#parent;
    const needsConnection = info.get().encrypted || this.#lacksUnread;
    if (!following || this.#isHeld || (needsConnection && !context.isReady())) return;
    const after = Math.max(this.#root, this.#reported, readThrough);
    const through = this.#read;
    if (through <= after) return;
    context.checkRead(id, { root: this.#root, after, through }, (checked) => {
      if (checked <= this.#reported) return;
      this.#reported = checked;
      const marker = { conversationId: id, root: this.#root, readThrough: checked };
      getThreadMarkers(context as Engine).add(marker, () => (this.#reported = 0));
    });
  }

  /** The server pushes the new summary to all of the user's devices, including this one. */
  async setFollowing(following: boolean): Promise<void> {
    const { context, id: conversationId } = this.#parent;
    await context.callWhenReady('Threads.Update', { conversationId, root: this.#root, following });
  }
}
