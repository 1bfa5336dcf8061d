/** Removes what the user wrote for a conversation that has been deleted, or for a message that has expired. */
import type { Connection } from '../connection/connection.ts';
import type { HostPort } from '../host.ts';
import type { LocalState } from '../local/local-state.ts';
import { ConversationLog } from '../log/conversation-log.ts';
import type { Outbox } from '../outbox/outbox.ts';
import type { ConversationId } from '../protocol/contract.ts';
import { ClientError } from '../protocol/errors.ts';
import type { History } from '../sync/history.ts';
import type { Sync } from '../sync/sync.ts';
import { pickChecks } from '../sync/pick-checks.ts';

interface UnsentData {
  readonly own: LocalState;
  readonly outbox: Outbox;
}

/** Drafts and unsent messages outlive the cache, so sync alone does not notice the deletion of their conversations. */
export function checkUncachedConversations(
  client: UnsentData & Pick<Connection, 'call'> & { readonly host: HostPort },
  sync: Sync,
): void {
  const { own, outbox, host } = client;
  const { logs, pushCount } = sync.machine;
  const keys = [...own.drafts.keys(), ...outbox.machine.conversations()];
  const ids = keys.flatMap((key) => key.split('/', 1)).filter((id) => !logs.has(id));
  for (const conversationId of new Set(pickChecks(ids, host.nowMs())))
    client.call('Conversations.Get', { conversationId }).catch((error: unknown) => {
      const isDeleted = error instanceof ClientError && error.metadata['deleted'] === 'true';
      if (!isDeleted || logs.has(conversationId)) return;
      const entries = outbox.entries.getEntries(conversationId);
      const head = Math.max(0, ...entries.map(({ above }) => above?.sequence ?? 0));
      const epoch = entries[0]?.above?.epoch ?? 0;
      sync.machine.adopt(ConversationLog.of({ conversationId, epoch, head }));
      sync.push({ is: 'gone', conversationId, checked: { isDeleted }, pushCount });
    });
}

/** A failed edit of an expired message has no row from which the user could discard it. */
export async function dropExpiredChanges(
  { outbox, history }: Pick<UnsentData, 'outbox'> & { readonly history: History },
  id: ConversationId,
): Promise<void> {
  for (const { key, action, failed } of outbox.entries.getEntries(id)) {
    if (!failed || !('target' in action) || !('sequence' in action.target)) continue;
    const { sequence: from } = action.target;
    const range = { from, through: from, limit: 1, isNewest: true };
    if ((await history.readMessages(id, range))[0]?.expired) outbox.getRef(key)?.cancel();
  }
}

/** This is idempotent. It also runs at startup, because the cache and this data cannot share a transaction. */
export function dropUnsentData(
  { own, outbox }: UnsentData,
  log: ConversationLog | undefined,
): void {
  if (log?.resource.deleted !== true) return;
  // The key of a thread's draft starts with its conversation's ID.
  for (const key of [...own.drafts.keys()].filter((each) => each.startsWith(log.id))) {
    own.setDraft(key, { text: '' });
    own.write([{ table: 'drafts', key: [key] }]);
  }
  // A later message may be meant for a new conversation with the same ID.
  for (const { key, above } of outbox.entries.getEntries(log.id))
    if ((above?.sequence ?? 0) < log.head) outbox.getRef(key)?.cancel();
}
