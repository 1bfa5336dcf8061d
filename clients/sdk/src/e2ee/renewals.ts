/**
 * Rekeys all encrypted conversations after the account's keys change. The list of conversations to rekey is saved on
 * the device before the keys change, so that none are skipped after a crash.
 */
import type { ConversationId } from '../protocol/contract.ts';
import { ClientError, isPermanentError, getReason } from '../protocol/errors.ts';
import type { DeviceStore } from './device-store.ts';
import type { E2eeClient } from './e2ee-interface.ts';

type ListClient = Pick<E2eeClient, 'call' | 'getEncryptedList'>;

interface RenewalsDependencies {
  readonly client: ListClient;
  readonly shelf: DeviceStore;
  /** Encrypted conversations that the server might omit from its list. */
  readonly listKnown: () => readonly ConversationId[];
  readonly renew: (id: ConversationId) => Promise<void>;
}

const OWED = 'renew';
const ALL = 'all';
const PAGE_SIZE = 100;
const PAGES_MAX = 1_000;

export class Renewals {
  readonly #deps: RenewalsDependencies;

  constructor(deps: RenewalsDependencies) {
    this.#deps = deps;
  }

  /** Schedules every conversation again after the change, because a concurrent `run` may have rekeyed some too early. */
  async scheduleAround(changeKeys: () => Promise<void>): Promise<void> {
    const schedule = (): Promise<void> => this.#deps.shelf.write([[OWED, ALL], true]);
    await schedule();
    await changeKeys().finally(schedule);
  }

  async run(): Promise<void> {
    const { shelf: store, client, listKnown, renew } = this.#deps;
    const owed = new Set((await store.all(OWED)).keys());
    if (owed.delete(ALL)) {
      for (const id of [...(await listEncrypted(client)), ...listKnown()]) owed.add(id);
      const each = [...owed].map((id) => [[OWED, id], true] as const);
      await store.write(...each, [[OWED, ALL], undefined]);
    }
    let failure: ClientError | undefined;
    for (const id of owed) {
      try {
        await renew(id);
      } catch (error) {
        // Keep the rekey pending, because messages would use the old keys once the conversation is unblocked,
        // unarchived or reopened.
        if (['BLOCKED', 'CONVERSATION_CLOSED'].includes(getReason(error))) continue;
        // A member does not have usable keys. That must not prevent other conversations from being rekeyed.
        if (error instanceof ClientError && error.reason === 'KEYS_EXHAUSTED') {
          failure = error;
          continue;
        }
        // The user has left the conversation, so a removed device cannot read its new messages.
        if (!isPermanentError(error)) throw error;
      }
      await store.write([[OWED, id], undefined]);
    }
    if (failure !== undefined) throw failure;
  }
}

/** Returns all of this user's encrypted conversations. If the client has listed them, only the changes are fetched. */
export async function listEncrypted(client: ListClient): Promise<ConversationId[]> {
  const listed = client.getEncryptedList?.();
  if (listed !== undefined)
    try {
      return await applyChanges(client, listed.ids, { since: listed.since });
    } catch (error) {
      // The token has expired, or the server was restored.
      if (getReason(error) !== 'BAD_CURSOR') throw error;
    }
  return applyChanges(client, [], {});
}

async function applyChanges(
  client: ListClient,
  known: readonly ConversationId[],
  position: { readonly since?: string },
): Promise<ConversationId[]> {
  const found = new Set(known);
  let pageToken = '';
  for (let page = 0; page < PAGES_MAX; page++) {
    const answer = await client.call('Sync.ListConversations', {
      pageSize: PAGE_SIZE,
      ...position,
      ...(pageToken === '' ? {} : { pageToken }),
    });
    for (const id of answer.removed) found.delete(id);
    for (const { conversationId, encryption } of answer.conversations)
      if (encryption === 'mls') found.add(conversationId);
    pageToken = answer.nextPageToken ?? '';
    if (pageToken === '') break;
  }
  return [...found];
}
