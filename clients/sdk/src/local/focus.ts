/**
 * Tells the server which conversations and users are on screen, and when this user is typing. None of this is queued or
 * stored.
 */
import type { ClientFrame, ConversationId, ServerFrame } from '../protocol/contract.ts';
import type { HostPort } from '../host.ts';
import { PresenceTracker } from './presence-tracker.ts';

const FOCUS_MS = 50;
const TYPING_EVERY_MS = 3_000;
const CONVERSATIONS_MAX = 20;

export class Focus {
  readonly people: PresenceTracker = new PresenceTracker(() => this.#schedule());
  readonly #host: HostPort;
  readonly #send: (frame: ClientFrame) => boolean;
  #conversations: readonly ConversationId[] = [];
  #reported = '';
  #typedAtMs = Number.NEGATIVE_INFINITY;
  #typedIn: ConversationId = '';
  #cancel: (() => void) | undefined;

  constructor(host: HostPort, send: (frame: ClientFrame) => boolean) {
    this.#host = host;
    this.#send = send;
  }

  set(conversations: readonly ConversationId[]): void {
    this.#conversations = [...new Set(conversations)].slice(0, CONVERSATIONS_MAX);
    this.#schedule();
  }

  /** Handles the presence frames and returns all other frames. */
  consumePresence(frames: readonly ServerFrame[]): readonly ServerFrame[] {
    for (const { presence } of frames)
      if (presence !== undefined) this.people.applyUpdate(presence);
    return frames.filter(({ presence }) => presence === undefined);
  }

  ready(): void {
    this.#reported = '';
    if (this.#conversations.length > 0 || this.people.users().length > 0) this.#report();
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
    this.#reported = '';
    this.people.lost();
  }

  typing(conversationId: ConversationId): void {
    const nowMs = this.#host.monotonicMs();
    if (this.#typedIn === conversationId && nowMs - this.#typedAtMs < TYPING_EVERY_MS) return;
    this.#typedIn = conversationId;
    this.#typedAtMs = nowMs;
    this.#send({ typing: { conversationId, state: 'typing' } });
  }

  #schedule(): void {
    this.#cancel ??= this.#host.after(FOCUS_MS, () => this.#report());
  }

  #report(): void {
    this.#cancel?.();
    this.#cancel = undefined;
    const users = this.people.users();
    const text = [...this.#conversations, ...users.toSorted()].join();
    if (text === this.#reported) return;
    if (!this.#send({ focus: { conversations: this.#conversations, users } })) return;
    this.#reported = text;
    this.people.keep(users);
  }
}
