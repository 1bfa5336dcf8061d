/** Converts a conversation to export lines (services/history/native-format.ts), page by page. */
import { text, utf8 } from '../../core/bytes.ts';
import { encodeId } from '../../core/ids.ts';
import type { Plain } from '../../proto/codec.ts';
import type { Attachment } from '../../proto/gen/parley/v1/content_pb.ts';
import type { Message } from '../../proto/gen/parley/v1/types_pb.ts';
import type { BrokerQueries } from '../consumers/broker-queries.ts';
import type { OwningApplication } from './export-owners.ts';
import { APPLICATION_PREFIX } from './native-format.ts';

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
}

export interface ExportedConversation {
  readonly raw: Uint8Array;
  readonly reader: Uint8Array | undefined;
  readonly owner: OwningApplication | undefined;
}

const PAGE = 200;
/** Stays below ext4's 255-byte limit on file names. */
const FILE_NAME_BYTES_MAX = 240;
const WINDOWS_DEVICE = /^(con|prn|aux|nul|com\d|lpt\d)(\.|$)/i;

/** Yields the parts of the conversation that `reader` can see, or the whole conversation if there is no reader. */
export async function* exportConversation(
  broker: BrokerQueries,
  { raw, reader, owner }: ExportedConversation,
  named: ExportReferences,
): AsyncGenerator<string> {
  const conversationId = encodeId('cnv', raw);
  const state = await broker.standing.standing(raw, { through: 0, changesThrough: 0 });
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
  const members = state.members.map(({ user, role, historyFrom, joinTimeMs }) => {
    const isLimited = historyFrom > Math.max(1, state.first) && joinTimeMs > createTimeMs;
    const limit = showsLimits && isLimited ? { historyFromMs: joinTimeMs } : {};
    return { id: encodeId('usr', user), role, ...limit };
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
  });
  // A user can mention any ID, which must not reveal a profile that the application's policy hides.
  const listsMentioned = reader === undefined || owner?.isConfined !== true;
  const { pages } = broker;
  for (let after = 0; ; ) {
    const request = { conversationId, after, limit: PAGE };
    const { messages } = await pages.messages(raw, request, reader);
    for (const message of messages) {
      const { content, sequence } = message;
      if (message.deleted || content?.message === undefined) continue;
      const reactions =
        message.reactions.length === 0
          ? []
          : await fetchReactions(broker, { raw, reader, sequence });
      for (const { people: users } of reactions) for (const id of users) named.people.add(id);
      const shape = toExportedMessage(message, content.message, named);
      for (const { userId } of content.message.text?.entities ?? [])
        if (listsMentioned && userId !== '') named.people.add(userId);
      const pinned = pins.has(sequence);
      yield formatLine({
        ...getTypeFields('message', owner),
        conversation: conversationId,
        ...shape,
        pinned,
        reactions,
      });
    }
    const last = messages.at(-1);
    if (last === undefined) return;
    after = last.sequence;
  }
}

type TextMessage = NonNullable<NonNullable<Plain<Message>['content']>['message']>;

function toExportedMessage(
  { sequence, senderUserId, timeMs, editTimeMs }: Plain<Message>,
  {
    text: written,
    origin,
    replyTo,
    threadRoot,
    threadBroadcast,
    custom,
    expireAfterMs,
    attachments,
  }: TextMessage,
  named: ExportReferences,
): object {
  named.people.add(senderUserId);
  // A channel's ID means nothing on another server, so only its name is exported.
  const entities = written?.entities
    .filter(({ type }) => type !== 'channel')
    .map(({ userId, ...entity }) => ({ ...entity, person: userId }));
  return {
    id: String(sequence),
    sender: senderUserId,
    senderName: origin?.sender,
    timeMs: origin?.timeMs ?? timeMs,
    text: written?.body,
    entities: entities?.map(omitEmpty),
    replyTo: String(threadRoot || replyTo || ''),
    thread: threadRoot > 0 && (threadBroadcast ? 'broadcast' : 'reply'),
    ...{ editTimeMs, expireAfterMs },
    custom: custom && { schema: custom.schema, data: base64(custom.data) },
    files: attachments.map((attachment) => toExportedFile(attachment, named)),
  };
}

function toExportedFile(attachment: Plain<Attachment>, named: ExportReferences): object {
  const { mediaId, name, mimeType, width, height, durationMs, key } = attachment;
  const path = `files/${mediaId}/${sanitizeFileName(name)}`;
  named.files.push({ path, mediaId, key });
  const [preview, waveform] = [attachment.preview, attachment.waveform].map(base64);
  return omitEmpty({ path, name, mimeType, width, height, durationMs, preview, waveform });
}

/** Returns a file name that is safe to extract on any operating system. */
export function sanitizeFileName(name: string): string {
  const plain = text(utf8(name)).replace(/[\p{Cc}\p{Cf}<>:"/\\|?*]+/gu, '_');
  const characters = Array.from(plain.replace(/^[. ]+|[. ]+$/g, '')).slice(-80);
  while (utf8(characters.join('')).length > FILE_NAME_BYTES_MAX) characters.shift();
  const kept = characters.join('') || 'file';
  return WINDOWS_DEVICE.test(kept) ? `_${kept}` : kept;
}

async function fetchReactions(
  { pages }: BrokerQueries,
  at: {
    readonly raw: Uint8Array;
    readonly reader: Uint8Array | undefined;
    readonly sequence: number;
  },
): Promise<readonly { readonly emoji: string; readonly people: readonly string[] }[]> {
  const { raw, reader, sequence } = at;
  const found = new Map<string, string[]>();
  const conversationId = encodeId('cnv', raw);
  for (let pageToken = ''; ; ) {
    const request = { conversationId, sequence, pageSize: PAGE, pageToken };
    const page = await pages.reactions(raw, request, reader);
    for (const { userId, emojis } of page.reactors)
      for (const emoji of emojis) found.set(emoji, [...(found.get(emoji) ?? []), userId]);
    pageToken = page.nextPageToken;
    if (pageToken === '') return [...found].map(([emoji, users]) => ({ emoji, people: users }));
  }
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
    ([, value]: [string, unknown]) =>
      value !== undefined &&
      value !== '' &&
      value !== 0 &&
      value !== false &&
      !(Array.isArray(value) && value.length === 0),
  );
  return Object.fromEntries(nonEmpty);
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64');
}
