/** Stops an import before its first write if the operator must decide about messages that the export lacks. */
import { REMINDER_KEY_PREFIX } from '../../../../core/rules/conversation-owner.ts';
import { ParleyError } from '../../../../core/errors.ts';
import { directConversationRaw, encodeId, parseId } from '../../../../core/ids.ts';
import { deriveKeyedGroup } from '../../../../core/rules/system-user.ts';
import type { SourceConversation } from '../../contract.ts';
import type { ImportPort } from '../import-port.ts';
import type { KeyResolver } from '../message-content.ts';
import type { ParsedHistory } from '../read-history.ts';
import { digestVersions, matchMessages } from './match-messages.ts';
import { MissingMessages } from './missing-messages.ts';
import { StoredHistory } from './stored-history.ts';

interface CheckOptions {
  readonly admin: Pick<ImportPort, 'listImportedRows'>;
  readonly history: ParsedHistory;
  readonly source: string;
}

export async function checkMissingMessages(options: CheckOptions): Promise<void> {
  const { history } = options;
  if (history.missingMessages !== undefined) return;
  const doubts = new Map<string, { count: number; readonly where: string }>();
  for (const conversation of history.conversations.values())
    for (const { doubt, where } of (await findMissing(options, conversation))?.list() ?? [])
      if (doubt !== undefined) {
        const entry = doubts.get(doubt) ?? { count: 0, where };
        doubts.set(doubt, entry);
        entry.count++;
      }
  if (doubts.size === 0) return;
  const cases = [...doubts].map(([what, { count, where }]) => `${count} × ${what} [${where}]`);
  throw new ParleyError(
    'BAD_FIELD',
    `nothing was imported, because you must choose whether to keep or delete these messages: ${cases.join('; ')} (list them with --dry-run, then pass --missing-messages keep or delete)`,
    {
      rule: 'missing-messages',
      count: [...doubts.values()].reduce((sum, { count }) => sum + count, 0),
    },
  );
}

/** Returns undefined unless an earlier import has stored messages in the conversation. Creates nothing. */
export async function loadEarlierMessages(
  { admin, history, source }: CheckOptions,
  conversation: SourceConversation,
): Promise<StoredHistory | undefined> {
  const id = findConversationId(history, conversation);
  if (id === undefined) return undefined;
  const stored = await StoredHistory.load(admin, id, history.getTag(source, conversation.key));
  return stored.isEmpty ? undefined : stored;
}

async function findMissing(
  options: CheckOptions,
  conversation: SourceConversation,
): Promise<MissingMessages | undefined> {
  const stored = await loadEarlierMessages(options, conversation);
  if (stored === undefined) return undefined;
  const { history } = options;
  const { existingUserIds, existingGroups, references } = history;
  const resolver: KeyResolver = {
    resolveUserId: async (key) => existingUserIds.get(key),
    resolveChannelId: async (key) => existingGroups.get(key)?.conversationId,
    resolveUserGroupId: async () => undefined,
  };
  const missing = new MissingMessages(history, conversation.key, stored);
  for await (const matched of matchMessages(history.spool.messages(conversation.key), {
    stored,
    getFingerprint: async (message) => ({
      senderUserId: existingUserIds.get(message.sender) ?? '',
      digests: await digestVersions(references.translateReminder(message), resolver),
    }),
    addsFiles: async () => false,
    onMissing: missing.add,
  }))
    missing.observe(matched, existingUserIds.get(matched.message.sender) ?? '');
  return missing;
}

function findConversationId(
  { existingUserIds, existingGroups }: ParsedHistory,
  { key, kind, members = [], remindersOf }: SourceConversation,
): string | undefined {
  if (remindersOf !== undefined) {
    const userId = existingUserIds.get(remindersOf);
    return userId && encodeId('cnv', deriveKeyedGroup(REMINDER_KEY_PREFIX + userId));
  }
  if (kind === 'group') {
    const group = existingGroups.get(key);
    return group?.isAnother === false ? group.conversationId : undefined;
  }
  const [one, other] = [members[0], members.at(-1)].map((member) => {
    const userId = member && existingUserIds.get(member.person);
    return userId === undefined ? undefined : parseId('usr', userId, 'members');
  });
  return one && other && encodeId('cnv', directConversationRaw(one, other));
}
