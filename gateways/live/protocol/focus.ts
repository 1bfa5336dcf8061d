/**
 * Tracks the conversations and users that a client is viewing. The client only receives typing indicators, and full
 * rows in large groups, for these conversations. It receives presence for these users if it is allowed to see it.
 */
import { ParleyError } from '../../../core/errors.ts';
import { findVisibleUsers, parseUsers } from '../../../api/presence/presence-access.ts';
import { parseConversations } from '../../../api/methods/address.ts';
import { listUnavailableShards } from '../../../api/sync/availability.ts';
import type { Caller } from '../../../api/methods/caller.ts';
import type { ClientFrame, GatewayContext } from '../../../api/methods/contract.ts';
import type { Effect } from './contract.ts';

interface FocusOptions {
  readonly surroundings: GatewayContext;
  readonly caller: () => Caller;
  readonly emit: (effect: Effect) => void;
}

const NOTHING = { conversations: [], users: [] } as const;

export class Focus {
  readonly #options: FocusOptions;
  #conversations: readonly string[] = NOTHING.conversations;
  /** Separated by spaces. A parsed ID would take seven times the memory. */
  #userIds = '';
  #isWatching = false;
  #isChecking = false;
  /** True if the users, or the client's permission to see them, changed during a check. */
  #isStale = false;
  #hasFailed = false;
  /** True if the latest check ignored the conversations in unavailable shards. */
  #hasSkipped = false;
  /** True if the client missed changes and must be sent everyone's presence again. */
  #hasMissed = false;

  constructor(options: FocusOptions) {
    this.#options = options;
  }

  has(conversationId: string): boolean {
    return this.#conversations.includes(conversationId);
  }

  /** Replaces the focus. Throws BAD_ID or BAD_FIELD. */
  set(frame: Omit<NonNullable<ClientFrame['focus']>, 'background'> | undefined): void {
    const { caller, surroundings: context } = this.#options;
    const { conversations, users } = frame ?? NOTHING;
    const ids = parseConversations(conversations, caller(), 'focus.conversations');
    parseUsers(users, 'focus.users');
    this.#conversations = [...new Set(ids)];
    this.#userIds = context.features.includes('presence') ? users.join(' ') : '';
    // The result of the check for the previous focus will be discarded, so resend presence for all users. Otherwise,
    // the client would never get presence again for the users that it dropped when it set that focus.
    if (this.#isChecking) this.#hasMissed = true;
    this.check();
  }

  /** Called when the client is notified of a conversation change, which may affect the users that it can see. */
  check(): void {
    if (this.#userIds === '' && !this.#isWatching) return;
    if (this.#isChecking) {
      this.#isStale = true;
      return;
    }
    this.#isChecking = true;
    const { caller, surroundings: context, emit } = this.#options;
    const skipShards = listUnavailableShards(context);
    this.#hasSkipped = skipShards.length > 0;
    const users = this.#userIds === '' ? [] : parseUsers(this.#userIds.split(' '), 'focus.users');
    const among = { users, conversations: this.#conversations, skipShards };
    emit({
      is: 'run',
      routine: findVisibleUsers(among, caller(), context),
      done: (outcome) => this.#onChecked(outcome as readonly Uint8Array[] | ParleyError),
    });
  }

  /** Called when a shard has a leader again. The shard may have been leaderless when the users were checked. */
  resync(): void {
    if (this.#hasFailed || this.#hasSkipped) this.check();
  }

  /** Called when changes were dropped because the client is not reading from its socket. */
  markMissed(): void {
    this.#hasMissed = true;
  }

  /** Called when the client starts reading from its socket again. */
  caughtUp(): void {
    if (this.#hasMissed) this.check();
  }

  #onChecked(users: readonly Uint8Array[] | ParleyError): void {
    this.#isChecking = false;
    const isStale = this.#isStale;
    this.#isStale = false;
    if (isStale) return this.check();
    this.#hasFailed = users instanceof ParleyError;
    if (users instanceof ParleyError) return;
    this.#isWatching = users.length > 0;
    this.#options.emit({ is: 'watch', users, isAnew: this.#hasMissed });
    this.#hasMissed = false;
  }
}
