/** Reads missed messages again just before they are sent, with the recipient's current access and settings. */
import { ignoreReason } from '../../../core/errors.ts';
import { encodeId } from '../../../core/ids.ts';
import type { BrokerClient } from '../../../platform/broker-client/broker-client.ts';
import type { Plain } from '../../../proto/codec.ts';
import type { Message } from '../../../proto/gen/parley/v1/types_pb.ts';
import { getSenderUuid, toRawId } from '../candidates.ts';
import type { UserLookup } from '../contract.ts';
import { getGroupTitle, listTitleUsers } from '../group-dm-title.ts';
import type { NoticeFetcher } from '../notice-fetcher.ts';
import { isReminder, loadReminderText } from '../reminders.ts';
import type { EmailRecipient, MissedMessages } from './contract.ts';
import { isMissed } from './email-rule.ts';

export interface SectionSources {
  readonly broker: Pick<BrokerClient, 'query' | 'getShard'>;
  readonly notices: NoticeFetcher;
  readonly people: UserLookup;
}

/** One conversation in an email. */
export interface EmailSection {
  readonly conversationId: string;
  readonly title: string;
  readonly isEncrypted: boolean;
  readonly messages: readonly {
    readonly sender: string;
    readonly message: Plain<Message>;
    readonly reminderText?: string;
  }[];
}

/** Returns undefined if none of the messages is still missed. */
export async function fetchSection(
  { broker, notices, people }: SectionSources,
  { user, conversation, epoch, sequences }: MissedMessages,
  { settings, language }: EmailRecipient,
): Promise<EmailSection | undefined> {
  const [raw, rawUser] = [toRawId(conversation), toRawId(user)];
  const conversationId = encodeId('cnv', raw);
  const view = await broker
    .query('Conversations.Get', raw, { conversationId }, rawUser)
    .catch(ignoreReason('NOT_A_MEMBER', 'CONVERSATION_UNKNOWN'));
  if (view?.me === undefined) return undefined;
  const questions = sequences.map((through) => ({
    conversation: raw,
    after: through - 1,
    through,
    sinceIndex: 0,
  }));
  const found = await notices.query(broker.getShard(raw), questions, rawUser);
  // In another epoch, the sequence numbers may belong to other messages.
  if (found[0]?.epoch !== epoch) return undefined;
  const unread = found.flatMap(({ notice }) =>
    notice.messages.filter((message) =>
      notice.members.some((member) => isMissed(notice, message, member, settings)),
    ),
  );
  const isBlocked = await people.areBlocked(unread.map((one) => [getSenderUuid(one), user]));
  const kept = unread.filter((_, i) => isBlocked[i] !== true);
  if (kept.length === 0) return undefined;
  const { notice } = found[0];
  const names = await people.getNames([
    ...new Set([...kept.map(getSenderUuid), ...listTitleUsers(notice)]),
  ]);
  const messages = await Promise.all(
    kept.map(async (message) => {
      const received = { conversation: raw, user: rawUser, message };
      return isReminder(received)
        ? {
            message,
            sender: notice.name,
            reminderText: await loadReminderText(notices, received, language),
          }
        : { message, sender: names.get(getSenderUuid(message)) ?? '' };
    }),
  );
  const title = view.channel
    ? `#${notice.name}`
    : getGroupTitle(notice, user, names) || (messages[0]?.sender ?? '');
  return { conversationId, title, isEncrypted: view.encryption === 'mls', messages };
}
