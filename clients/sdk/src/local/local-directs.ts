/**
 * Tracks direct conversations that do not have any messages yet. The server does not know about them, and the other
 * user cannot be derived from the conversation ID. So this device stores the other user's ID until the first message is
 * sent, which allows the conversation to be opened by ID after a reload.
 */
import type { ConversationId, UserId } from '../protocol/contract.ts';
import { ConversationLog } from '../log/conversation-log.ts';
import type { HostPort } from '../host.ts';
import { directConversationId } from '../protocol/ids.ts';
import type { OutboxEntry } from '../outbox/outbox-entry.ts';
import type { LocalState } from './local-state.ts';
import type { LocalContext } from './local-context.ts';

/** Above this limit, the oldest conversations are dropped unless they have a draft. */
export const DIRECTS_MAX = 500;
const DIRECT = 'direct:';

export interface LocalDirectsHooks {
  readonly client: Pick<LocalContext, 'me' | 'getLog'>;
  /** Adds a conversation that exists only on this device. */
  adopt(log: ConversationLog): void;
}

export class LocalDirects {
  readonly #host: HostPort;
  readonly #state: LocalState;
  readonly #hooks: LocalDirectsHooks;

  constructor(host: HostPort, own: LocalState, hooks: LocalDirectsHooks) {
    this.#host = host;
    this.#state = own;
    this.#hooks = hooks;
  }

  open(peer: UserId): ConversationId {
    const id = directConversationId(this.#hooks.client.me(), peer);
    if (this.#hooks.client.getLog(id) === undefined) this.#hooks.adopt(createDirectLog(id, peer));
    if (this.#hooks.client.getLog(id)?.isOnServer !== true && !this.#state.directs.has(id)) {
      this.#state.setDirect(id, { peer, openTimeMs: this.#host.nowMs() });
      this.#prune();
    }
    return id;
  }

  /** Restores the direct conversations that were opened before the client last restarted. */
  adoptAll(): void {
    for (const [id, { peer }] of this.#state.directs) this.#hooks.adopt(createDirectLog(id, peer));
  }

  /** Restores the direct conversation that a pending send belongs to, in case the cache was lost but the outbox survived. */
  adoptFrom(entry: OutboxEntry | undefined): void {
    if (entry?.to.startsWith(DIRECT) === true)
      this.#hooks.adopt(createDirectLog(entry.conversationId, entry.to.slice(DIRECT.length)));
  }

  /** Called when the conversation changes. Once it exists on the server, the server provides the other user's ID. */
  changed(id: ConversationId): void {
    if (this.#state.directs.has(id) && this.#hooks.client.getLog(id)?.isOnServer === true)
      this.#state.dropDirect(id);
  }

  /** Fills in the recipient of a send that was created before this device knew who the other user was. */
  withRecipient(entry: OutboxEntry): OutboxEntry {
    const to = getRecipient(entry.conversationId, this.#hooks.client.getLog(entry.conversationId));
    return to === entry.conversationId ? entry : { ...entry, to };
  }

  #prune(): void {
    for (const id of [...this.#state.directs.keys()]) {
      if (this.#state.directs.size <= DIRECTS_MAX) return;
      if (!this.#state.drafts.has(id)) this.#state.dropDirect(id);
    }
  }
}

/**
 * Returns the recipient in the server's format. The first message creates a direct conversation, and this is the only
 * format that identifies both users.
 */
export function getRecipient(id: ConversationId, log: ConversationLog | undefined): string {
  const peer = log?.resource.kind === 'direct' ? log.resource.peerUserId : undefined;
  return peer === undefined ? id : `${DIRECT}${peer}`;
}

function createDirectLog(id: ConversationId, peer: UserId): ConversationLog {
  return ConversationLog.createLocal({
    conversationId: id,
    kind: 'direct',
    peerUserId: peer,
    me: { role: 'member' },
  });
}
