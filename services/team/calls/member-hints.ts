/** Notifies a conversation's members when its silent call changes. */
import type { Timers } from '../../../core/clock.ts';
import type { SendHint } from '../contract.ts';

/** Each hint causes a request. In a larger conversation, clients check for a call when they show its start message. */
export const HINTED_MEMBERS_MAX = 1_000;
const INTERVAL_MS = 1_000;

type ListMembers = () => Promise<readonly string[]>;

export class MemberHints {
  readonly #timers: Timers;
  readonly #sendHint: SendHint;
  /** The conversations that had a round of hints within the interval, each with the round that is waiting. */
  readonly #waiting = new Map<string, ListMembers | undefined>();
  #isStopped = false;

  constructor(deps: { readonly timers: Timers; readonly sendHint: SendHint }) {
    this.#timers = deps.timers;
    this.#sendHint = deps.sendHint;
  }

  /** Changes in quick succession share one round of hints. */
  send(conversationId: string, listMembers: ListMembers): void {
    const isThrottled = this.#waiting.has(conversationId);
    this.#waiting.set(conversationId, isThrottled ? listMembers : undefined);
    if (!isThrottled) void this.#sendRound(conversationId, listMembers);
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #sendRound(conversationId: string, listMembers: ListMembers): Promise<void> {
    // Hints are best effort. Clients also poll a listed call, and list calls when they reconnect.
    const userIds = await listMembers().catch(() => []);
    if (this.#isStopped) return;
    for (const userId of userIds) this.#sendHint({ userId, topic: 'calls' });
    this.#timers.after(INTERVAL_MS, () => {
      const next = this.#waiting.get(conversationId);
      this.#waiting.delete(conversationId);
      if (next !== undefined && !this.#isStopped) this.send(conversationId, next);
    });
  }
}
