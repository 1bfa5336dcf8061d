/** A notice contains only a count, so it holds no personal data and no text from strangers. */
import { prepareSend } from '../../../api/messages/send.ts';
import { resolveCaller } from '../../../api/methods/caller.ts';
import { utf8 } from '../../../core/bytes.ts';
import { ignoreReason } from '../../../core/errors.ts';
import { encodeUuid, hashTo16Bytes } from '../../../core/ids.ts';
import { SYSTEM_USER_ID } from '../../../core/rules/system-user.ts';
import { getCodec } from '../../../proto/codec.ts';
import { ContentSchema } from '../../../proto/gen/parley/v1/content_pb.ts';
import type { StorageSpace } from '../../media/storage-space.ts';
import type { SenderDependencies } from '../scheduling/item-sender.ts';
import { ensureReminderGroup } from '../scheduling/reminder-group.ts';
import { getStrings } from '../../../platform/i18n/strings.ts';

export type Topic =
  | 'signups'
  | 'reports'
  | 'locks'
  | 'tokens'
  | 'webhooks'
  | 'bots'
  | 'events'
  | StorageSpace['limit'];

export interface AdminNotice {
  readonly userId: string;
  readonly language: string;
  readonly topic: Topic;
  readonly count: number;
  /** An admin receives one message for each key. */
  readonly key: string;
}

const PAGES: Readonly<Record<Topic, string>> = {
  signups: 'people',
  reports: 'reports',
  locks: 'people?locked=only',
  events: 'overview',
  tokens: 'programs',
  webhooks: 'programs',
  bots: 'programs',
  disk: 'overview',
  server: 'overview',
  application: 'applications',
};

/** The message mentions the admin, so that it is emailed and also notifies under "mentions only". */
export async function sendAdminNotice(
  { userId, language, topic, count, key }: AdminNotice,
  { store, context, config }: Pick<SenderDependencies, 'store' | 'context' | 'config'>,
): Promise<void> {
  const strings = getStrings(language).adminNotices;
  const line = `@you ${strings[topic](count)}\n`;
  const url = `${config.publicUrl.replace(/\/$/, '')}/#/admin/${PAGES[topic]}`;
  const link = { type: 'link', offset: line.length, length: strings.open.length, url };
  const entities = [
    { type: 'mention', offset: 0, length: 4, userId },
    ...(config.publicUrl ? [link] : []),
  ];
  const request = {
    to: await ensureReminderGroup(store, userId),
    body: getCodec(ContentSchema).fromJson({
      message: { text: { body: line + strings.open, entities } },
    }),
    clientMessageId: encodeUuid(hashTo16Bytes(utf8(`admin notice ${key}`))),
    outboxId: '',
    clientSeq: 0,
    after: 0,
  };
  const send = prepareSend(request, resolveCaller(SYSTEM_USER_ID, []), context);
  // A conflict means that the notice was already sent with an earlier count.
  await store.propose(send.command()).catch(ignoreReason('IDEMPOTENCY_CONFLICT'));
}
