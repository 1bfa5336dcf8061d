/** Removes what the user wrote for a conversation that has been deleted. */
import type { LocalState } from '../local/local-state.ts';
import type { ConversationLog } from '../log/conversation-log.ts';
import type { Outbox } from '../outbox/outbox.ts';

/** This is idempotent. It also runs at startup, because the cache and this data cannot share a transaction. */
export function dropUnsentData(
  { own, outbox }: { readonly own: LocalState; readonly outbox: Outbox },
  log: ConversationLog | undefined,
): void {
  if (log?.resource.deleted !== true) return;
  // The key of a thread's draft starts with its conversation's ID.
  for (const key of [...own.drafts.keys()].filter((each) => each.startsWith(log.id))) {
    own.setDraft(key, { text: '' });
    own.write([{ table: 'drafts', key: [key] }]);
  }
  // A later message may be meant for a new conversation with the same ID.
  for (const { key, above } of outbox.machine.getEntries(log.id))
    if ((above?.sequence ?? 0) < log.head) outbox.getRef(key)?.cancel();
}
