/** Sends the data other than history: user groups, thread follows, custom emoji, private records and scheduled items. */
import { splitIntoChunks } from '../../../core/collections/chunks.ts';
import { encodeUuid } from '../../../core/ids.ts';
import type { Fields } from '../../../proto/codec.ts';
import type * as admin from '../../../proto/gen/parley/admin/v1/admin_pb.ts';
import type { TextMessage } from '../../../proto/gen/parley/v1/content_pb.ts';
import type { SkipInfo, SourceContent, SourceItem } from '../contract.ts';
import { DIFFERENCE } from './conversation-tally.ts';
import type { EarlierImports } from './earlier-imports.ts';
import { uploadFile, type UploadOptions, type UploadResult } from './file-upload.ts';
import { buildContents, resolveKeys, type KeyResolver } from './message-content.ts';
import type { ParsedHistory } from './read-history.ts';
import { deriveItemId } from '../row-names.ts';

export interface PendingItem {
  /** A plural noun for the report. */
  readonly what: string;
  readonly where: string;
  readonly shape: Fields<admin.ImportedItem>;
  /** True if a rejection is only a warning. */
  readonly isOptional?: boolean;
}

export interface ItemOptions extends UploadOptions, KeyResolver {
  readonly history: ParsedHistory;
  readonly earlier?: EarlierImports;
}

const ITEMS_MAX = 500;
/** An emoji starts a process on the server, and a draft or a scheduled message can be large. */
const SLOW_ITEMS_MAX = 20;
const NOUNS = {
  emoji: 'custom emoji',
  user_data: 'drafts, saved messages and folder entries',
  scheduled: 'scheduled messages and reminders',
} as const;
const WITHHELD =
  'that may have been deleted after an import by an earlier release (not added: create those that you need in Parley)';
const WARNING = { isExpected: true };
/** These rejections reflect the state of this server or of the conversation, which the operator cannot correct. */
const EXPECTED_REASONS: ReadonlySet<string> = new Set([
  'CONVERSATION_CLOSED',
  'CONVERSATION_UNKNOWN',
  'MESSAGE_UNKNOWN',
  'NOT_A_MEMBER',
  'ROLE_REQUIRED',
  'VERSION_CONFLICT',
]);

/** Returns the groups' IDs by their keys. */
export async function importUserGroups(options: ItemOptions): Promise<ReadonlyMap<string, string>> {
  const ids = new Map<string, string>();
  for (const { key, members, where, ...profile } of options.history.userGroups) {
    const userIds: string[] = [];
    for (const member of members) {
      const userId = await options.resolveUserId(member);
      if (userId !== undefined) userIds.push(userId);
    }
    const shape = { userGroup: { ...profile, userIds } };
    const [id] = await sendItems(options, [{ what: 'user groups', where, shape }]);
    if (id) ids.set(key, id);
  }
  return ids;
}

/** Call this after the conversations, because items refer to them. */
export async function importItems(options: ItemOptions): Promise<void> {
  const { history, resolveUserId } = options;
  for (const some of splitIntoChunks(history.items, SLOW_ITEMS_MAX)) {
    const pending: PendingItem[] = [];
    for (const item of some) {
      const [what, where] = [NOUNS[item.type], item.where];
      const userId = await resolveUserId(item.person);
      const shape = userId === undefined ? undefined : await toItemShape(options, item, userId);
      if (shape !== undefined) pending.push({ what, where, shape });
      else
        history.report.note(
          `${what} whose user, conversation or message is missing`,
          where,
          WARNING,
        );
    }
    await sendItems(options, pending);
  }
}

/** Returns the ID of each item's user group. */
export async function sendItems(
  { port, source, history, earlier }: ItemOptions,
  pending: readonly PendingItem[],
): Promise<readonly string[]> {
  const ids: string[] = [];
  for (const some of splitIntoChunks(pending, ITEMS_MAX)) {
    const items = some.map(({ shape }) => shape);
    const request = { source, items, followsUnrecorded: earlier?.hasUnrecorded === true };
    const { refused, userGroupIds, differing, withheld } = await port.importItems(request);
    ids.push(...userGroupIds);
    for (const { what, where } of differing.flatMap((row) => some[row] ?? []))
      history.report.note(`${what} that differ from an earlier import (kept)`, where, DIFFERENCE);
    for (const { what, where } of withheld.flatMap((row) => some[row] ?? []))
      history.report.note(`${what} ${WITHHELD}`, where, DIFFERENCE);
    for (const { row, reason, message } of refused) {
      const { what = 'items', where = '', isOptional = false } = some[row] ?? {};
      const isExpected = isOptional || EXPECTED_REASONS.has(reason);
      history.report.note(`${what} that were rejected: ${message} (${reason})`, where, {
        isExpected,
      });
    }
  }
  return ids;
}

/** Returns undefined if the item refers to something that was not imported. */
async function toItemShape(
  options: ItemOptions,
  item: SourceItem,
  userId: string,
): Promise<Fields<admin.ImportedItem> | undefined> {
  const { history, source } = options;
  if (item.type === 'emoji')
    return { userId, emoji: { name: item.name, image: Buffer.from(item.image, 'base64') } };
  if (item.type === 'user_data' && item.about === undefined)
    return { userId, userData: { kind: item.kind, key: item.key, value: item.value } };
  const peerId = item.type === 'scheduled' && item.to && (await options.resolveUserId(item.to));
  const found = peerId
    ? { conversationId: `direct:${peerId}`, sequence: 0 }
    : item.about && history.references.resolve(item.about);
  if (found === undefined) return undefined;
  const { conversationId, sequence } = found;
  if (item.type === 'user_data') {
    const key = sequence === 0 ? conversationId : `${conversationId}/${sequence}`;
    return { userId, userData: { kind: item.kind, key, value: item.value } };
  }
  const { id, dueTimeMs, content, thread, where } = item;
  const common = { requestId: encodeUuid(deriveItemId(source, id)), conversationId, dueTimeMs };
  if (content === undefined) return { userId, scheduled: { ...common, sequence } };
  const message = {
    ...(await buildScheduled(options, content, { userId, where })),
    replyTo: sequence,
    threadRoot: thread === undefined ? 0 : sequence,
    threadBroadcast: thread === 'broadcast' && sequence > 0,
  };
  return { userId, scheduled: { ...common, message } };
}

async function buildScheduled(
  options: ItemOptions,
  content: SourceContent,
  { userId, where }: { readonly userId: string; readonly where: string },
): Promise<Fields<TextMessage>> {
  const reportSkipped = (what: string, loss: SkipInfo = {}): void =>
    options.history.report.note(what, where, loss);
  const uploads: UploadResult[] = [];
  for (const file of content.files) {
    const upload = await uploadFile(options, userId, file);
    uploads.push(upload);
    if ('problem' in upload) reportSkipped(`files ${upload.problem}`);
  }
  const ids = await resolveKeys(options, content.text);
  const [first = {}, ...rest] = buildContents(content, { uploads, reportSkipped, ...ids });
  if (rest.length > 0) reportSkipped('the ends of scheduled messages that are too long');
  return first;
}
