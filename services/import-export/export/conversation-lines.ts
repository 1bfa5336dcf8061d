/** Converts a conversation to export lines (services/import-export/formats/native-format.ts), page by page. */
import { NO_ID } from '../../../core/commands/command.ts';
import { text, utf8 } from '../../../core/bytes.ts';
import { encodeId } from '../../../core/ids.ts';
import { REMINDER_KEY_PREFIX } from '../../../core/rules/conversation-owner.ts';
import type { Plain } from '../../../proto/codec.ts';
import type { Attachment } from '../../../proto/gen/parley/v1/content_pb.ts';
import type { Message } from '../../../proto/gen/parley/v1/types_pb.ts';
import type { OwningApplication } from './export-owners.ts';
import { APPLICATION_PREFIX } from '../formats/native-format.ts';
import { readHistoryLimits } from './history-limits.ts';
import { fetchReactions } from './message-reactions.ts';
import type { BrokerClient } from '../../../platform/broker-client/broker-client.ts';

/** A file that a message references, and its path in the export. */
export interface ExportedFile {
  readonly path: string;
  readonly mediaId: string;
  /** Empty if the file is not encrypted. */
  readonly key: Uint8Array;
  /** If set, the file may have been deleted for everyone else. */
  readonly isHeld?: boolean;
}

/** The users and files referenced by the exported lines so far. */
export interface ExportReferences {
  readonly people: Set<string>;
  readonly files: ExportedFile[];
  /** The path of each file in the whole export, by its folder and its key. */
  readonly paths: Map<string, Map<string, string>>;
}

export interface ExportedConversation {
  readonly raw: Uint8Array;
  readonly reader: Uint8Array | undefined;
  readonly owner: OwningApplication | undefined;
  /** True in the export of a legal hold, which includes the overdue messages that are still stored. */
  readonly hasHold?: boolean;
}

const TRUE_BY_DEFAULT: ReadonlySet<string> = new Set(['membersCanPin', 'membersCanSetTopic']);
const PAGE = 200;
/** Stays below ext4's 255-byte limit on file names. */
const FILE_NAME_BYTES_MAX = 240;
const WINDOWS_DEVICE = /^(con|prn|aux|nul|com\d|lpt\d)(\.|$)/i;

/** Yields the parts of the conversation that `reader` can see, or the whole conversation if there is no reader. */
export async function* exportConversation(
  broker: BrokerClient,
  { raw, reader, owner, hasHold = false }: ExportedConversation,
  named: ExportReferences,
): AsyncGenerator<string> {
  const conversationId = encodeId('cnv', raw);
  const state = await broker.journal.readState(raw, { through: 0, changesThrough: 0 });
  if (state?.conversation === undefined) return;
  const { kind, name, description, creatorUserId, createTimeMs, closed } = state.conversation;
  // Messages in an encrypted conversation are omitted, because only the members' devices can read them. If encryption
  // was enabled partway through, the conversation is exported as an unencrypted conversation that only contains the
  // messages from before that point.
  const { encryption, encryptedFrom } = state.conversation;
  const encrypted = encryption === 'mls' && encryptedFrom === 0;
  const { membersCanPin, membersCanSetTopic } = state.conversation;
  const pins = new Set(state.conversation.pins);
  const { settings, keepMs, keptByOperator, topic, channel, archived, messageTimerMs } =
    state.conversation;
  // `historyFrom` also reveals whether a member has cleared the chat, which must not be disclosed to other members.
  const showsLimits = reader === undefined || settings?.history === 'from_join';
  const isLimited = ({ historyFrom }: { historyFrom: number }): boolean =>
    showsLimits && historyFrom > Math.max(1, state.first);
  const limited = state.members.filter(isLimited);
  const getLimitMs = await readHistoryLimits(broker.pages, { raw, reader }, limited);
  const members = state.members.map((member) => {
    const historyFromMs = isLimited(member) ? getLimitMs(member) : 0;
    const limit = historyFromMs > createTimeMs ? { historyFromMs } : {};
    return { id: encodeId('usr', member.user), role: member.role, ...limit };
  });
  for (const { id } of members) named.people.add(id);
  if (creatorUserId !== '') named.people.add(creatorUserId);
  const about = {
    kind,
    name,
    description,
    creator: creatorUserId,
    timeMs: createTimeMs,
    closed,
    encrypted,
    messageTimerMs,
    ...(state.conversation.groupDm && { groupDm: true }),
    ...(kind === 'group' ? { settings, keepMs, keptByOperator, topic, channel, archived } : {}),
    ...(channel && { membersCanPin, membersCanSetTopic }),
  };
  const key = reader === undefined ? owner?.reference : '';
  yield formatLine({
    ...getTypeFields('conversation', owner),
    id: conversationId,
    key,
    ...about,
    members,
    ...(kind === 'group' && (await describeGroup(broker, { raw, reader, channel }, named))),
  });
  for (let after = 0; ;) {
    const request = { conversationId, after, limit: PAGE };
    const { messages } = await broker.pages.messages(
      raw,
      request,
      hasHold ? reader : (reader ?? NO_ID),
    );
    const threadRoots = messages.filter(hasReplies).map(({ sequence }) => sequence);
    // Only the operator may see who follows a thread.
    const needsFollowers = reader === undefined && threadRoots.length > 0;
    const details = needsFollowers ? await broker.readDetails(raw, { threadRoots }) : undefined;
    const reactionsOf = await fetchReactions(broker, { raw, reader }, messages);
    for (const message of messages) {
      const { content, sequence, senderUserId: sender, timeMs } = message;
      const thread = details?.threads[threadRoots.indexOf(sequence)];
      const common = {
        ...getTypeFields('message', owner),
        ...{ conversation: conversationId, id: String(sequence), sender },
      };
      const follows = {
        followers:
          reader && message.thread?.following ? [encodeId('usr', reader)] : thread?.followerUserIds,
        unfollowers: thread?.unfollowerUserIds,
      };
      if (message.deleted && hasReplies(message) && !encrypted) {
        named.people.add(sender);
        yield formatLine({ ...common, timeMs, deleted: true, ...follows });
      }
      if (message.deleted || content?.message === undefined) continue;
      const reactions = reactionsOf.get(sequence) ?? [];
      for (const { people: users } of reactions) for (const id of users) named.people.add(id);
      named.people.add(sender);
      const { origin } = content.message;
      yield formatLine({
        ...{ ...common, senderName: origin?.sender, timeMs: origin?.timeMs ?? timeMs },
        ...toExportedContent(content.message, named),
        ...{ editTimeMs: message.editTimeMs, pinned: pins.has(sequence), reactions, ...follows },
      });
    }
    const last = messages.at(-1);
    if (last === undefined) return;
    after = last.sequence;
  }
}

type TextMessage = NonNullable<NonNullable<Plain<Message>['content']>['message']>;

function hasReplies({ thread }: Plain<Message>): boolean {
  return (thread?.replyCount ?? 0) > 0;
}

/** Returns the fields that are not part of the conversation's API resource. */
async function describeGroup(
  broker: BrokerClient,
  { raw, reader, channel }: Omit<ExportedConversation, 'owner'> & { readonly channel: boolean },
  named: ExportReferences,
): Promise<object> {
  // Only the operator may see who was removed.
  const wanted = reader === undefined ? { withRestrictions: true, withRemoved: true } : {};
  const details = await broker.readDetails(raw, wanted);
  const restrictions = new Map<string, object>();
  for (const id of details.removedUserIds) restrictions.set(id, { id, removed: true });
  for (const { user, isBanned: banned, mutedUntilMs } of details.restrictions) {
    const id = encodeId('usr', user);
    restrictions.set(id, omitEmpty({ id, ...restrictions.get(id), banned, mutedUntilMs }));
  }
  const { key } = details;
  const remindersOf = key.startsWith(REMINDER_KEY_PREFIX)
    ? key.slice(REMINDER_KEY_PREFIX.length)
    : '';
  for (const id of [...restrictions.keys(), remindersOf]) if (id !== '') named.people.add(id);
  return {
    default: channel && (await broker.isDefaultChannel(raw)),
    restrictions: [...restrictions.values()],
    remindersOf,
  };
}

/** Returns the fields that a sent message shares with a scheduled one. */
export function toExportedContent(message: TextMessage, named: ExportReferences): object {
  const { text: written, replyTo, threadRoot, custom, card, forwardUserId } = message;
  const entities = (written?.entities ?? []).map(
    ({ userId, conversationId, userGroupId, userIds, ...entity }) => ({
      ...{ ...entity, person: userId, conversation: conversationId },
      ...{ userGroup: userGroupId, people: userIds },
    }),
  );
  for (const id of [forwardUserId, ...entities.map(({ person }) => person)])
    if (id) named.people.add(id);
  return {
    text: written?.body,
    entities: entities.map(omitEmpty),
    replyTo: String(threadRoot || replyTo || ''),
    thread: threadRoot > 0 && (message.threadBroadcast ? 'broadcast' : 'reply'),
    forwarded: Boolean(message.forwardOf),
    forwardedFrom: forwardUserId,
    expireAfterMs: message.expireAfterMs,
    custom: custom && { schema: custom.schema, data: base64(custom.data) },
    fallback: message.fallback,
    poll: message.poll,
    card: card && { url: card.url, title: card.title, description: card.description },
    files: message.attachments.map((attachment) => toExportedFile(attachment, named)),
  };
}

function toExportedFile(attachment: Plain<Attachment>, named: ExportReferences): object {
  const { mimeType, width, height, durationMs } = attachment;
  const path = referenceFile(attachment, named);
  // Without a name, an import would use the path, which can have the name of another attachment.
  const name = attachment.name || 'file';
  const [preview, waveform] = [attachment.preview, attachment.waveform].map(base64);
  const thumbnail = referenceThumbnail(attachment, named);
  const shown = { width, height, durationMs, preview, waveform, thumbnail };
  return omitEmpty({ path, name, mimeType, ...shown });
}

/** Returns the path of the attachment's thumbnail, if it has one. A thumbnail can show something that its photo does not. */
export function referenceThumbnail(
  { thumbnail }: Plain<Attachment>,
  named: ExportReferences,
  isHeld = false,
): string | undefined {
  if (thumbnail === undefined) return undefined;
  const name = `thumbnail.${thumbnail.mimeType.slice('image/'.length)}`;
  return referenceFile({ ...thumbnail, name }, named, isHeld);
}

/**
 * Returns the file's path in the export, which has the name of its first attachment. Each key gets its own path, so that
 * an attachment with a wrong key cannot replace the file with an empty one.
 */
export function referenceFile(
  { mediaId, name, key }: Pick<Plain<Attachment>, 'mediaId' | 'name' | 'key'>,
  { files, paths }: ExportReferences,
  isHeld = false,
): string {
  const folder = `${isHeld ? 'held/' : ''}files/${mediaId}`;
  const byKey = paths.get(folder) ?? new Map<string, string>();
  const known = byKey.get(base64(key));
  if (known !== undefined) return known;
  const path = `${folder}${byKey.size === 0 ? '' : `-${byKey.size}`}/${sanitizeFileName(name)}`;
  paths.set(folder, byKey.set(base64(key), path));
  files.push({ path, mediaId, key, isHeld });
  return path;
}

/** Returns a file name that is safe to extract on any operating system. */
function sanitizeFileName(name: string): string {
  const plain = text(utf8(name)).replace(/[\p{Cc}\p{Cf}<>:"/\\|?*]+/gu, '_');
  const characters = Array.from(plain.replace(/^[. ]+|[. ]+$/g, '')).slice(-80);
  while (utf8(characters.join('')).length > FILE_NAME_BYTES_MAX) characters.shift();
  const kept = characters.join('') || 'file';
  return WINDOWS_DEVICE.test(kept) ? `_${kept}` : kept;
}

export function getTypeFields(type: string, owner: OwningApplication | undefined): object {
  return {
    type: owner?.isConfined === true ? APPLICATION_PREFIX + type : type,
    application: owner?.name,
  };
}

export function formatLine(fields: object): string {
  return `${JSON.stringify(omitEmpty(fields))}\n`;
}

/** Omits empty fields. */
function omitEmpty(fields: object): object {
  const nonEmpty = Object.entries(fields).filter(
    ([name, value]: [string, unknown]) =>
      value !== undefined &&
      value !== '' &&
      value !== 0 &&
      (value !== false || TRUE_BY_DEFAULT.has(name)) &&
      !(Array.isArray(value) && value.length === 0),
  );
  return Object.fromEntries(nonEmpty);
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64');
}
