/** The client interface that the components of this folder depend on. */
import type { ConversationLog } from '../log/conversation-log.ts';
import type { Outbox } from '../outbox/outbox.ts';
import type { ConversationId, UserId } from '../protocol/contract.ts';
import type { ServerCalls } from '../protocol/server-calls.ts';
import type { History } from '../sync/history.ts';

export interface LocalContext extends ServerCalls {
  readonly outbox: Outbox;
  readonly history: History;
  me(): UserId;
  getLog(id: ConversationId): ConversationLog | undefined;
}
