/** Exports the user's own messages that they can no longer read, in a format that cannot be imported. */
import { encodeId, parseId } from '../../../core/ids.ts';
import type { BrokerClient } from '../../../platform/broker-client/broker-client.ts';
import { listSentMessages } from '../../../platform/broker-client/sent-messages.ts';
import type { AccountExport } from './account-export.ts';
import { formatLine, toExportedContent, type ExportReferences } from './conversation-lines.ts';
import { findConversationOwner, type OwnerSources } from './export-owners.ts';

const SILENT_PAGES_MAX = 100;

/** Skips the conversations of applications, whose backends decide what a former member may see. */
export async function* exportOwnMessages(
  sources: OwnerSources & { readonly broker: BrokerClient },
  { user, conversations }: Pick<AccountExport, 'user' | 'conversations'>,
  named: ExportReferences,
): AsyncGenerator<string> {
  const { broker } = sources;
  const { userId } = user;
  const open = new Map(conversations.map((state) => [state.conversationId, state]));
  const seen = new Set<string>();
  let pages = 0;
  for (const raw of await broker.listConversations(parseId('usr', userId, 'user'))) {
    const conversationId = encodeId('cnv', raw);
    const state = open.get(conversationId);
    const through = state ? Math.max(state.historyFrom - 1, state.clearedThrough) : Infinity;
    const hidden = new Set(state?.hidden);
    const end = Math.max(through, ...hidden);
    if (end <= 0 || seen.has(conversationId) || (await broker.isQuarantined(raw))) continue;
    seen.add(conversationId);
    if ((await findConversationOwner(sources, raw)) !== undefined) continue;
    for await (const { messages, nextAfter } of listSentMessages(broker, raw, { userId })) {
      for (const { sequence, timeMs, editTimeMs, content } of messages) {
        if (content?.message === undefined) continue;
        if (sequence > through && !hidden.has(sequence)) continue;
        yield formatLine({
          conversation: conversationId,
          id: String(sequence),
          timeMs: content.message.origin?.timeMs ?? timeMs,
          editTimeMs,
          ...toExportedContent(content.message, named),
        });
      }
      if (nextAfter >= end) break;
      // The export's reader waits at most a minute for the next chunk. JSON parsers ignore the space.
      if (++pages % SILENT_PAGES_MAX === 0) yield ' ';
    }
  }
}
