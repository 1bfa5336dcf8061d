/** Converts the content of a sent or scheduled message to the protocol's form. */
import { joinLines, splitText } from '../../../core/portable/markup/text-writer.ts';
import { isScriptUrl } from '../../../core/portable/messages/script-url.ts';
import * as limits from '../../../api/validation/limits.ts';
import { CODE_LANGUAGE, CONTENT_RULES } from '../../../api/validation/content-rules.ts';
import { getCodec, type Fields } from '../../../proto/codec.ts';
import {
  TextMessageSchema,
  type Attachment as AttachmentShape,
  type Entity,
  type Text,
  type TextMessage,
} from '../../../proto/gen/parley/v1/content_pb.ts';
import type { SkipInfo, SourceContent, SourceEntity, SourceText } from '../contract.ts';
import { formatLink } from '../formats/format-link.ts';
import type { UploadedFile, UploadResult } from './file-upload.ts';

/** A file of the export, or an attachment that the message already has. */
export type ContentFile = UploadResult | { readonly attachment: Fields<AttachmentShape> };

export interface ContentContext {
  readonly uploads: readonly ContentFile[];
  /** The IDs of the users, channels and user groups that the message references, by their source keys. */
  readonly users: ReadonlyMap<string, string>;
  readonly channels: ReadonlyMap<string, string>;
  readonly userGroups: ReadonlyMap<string, string>;
  readonly reportSkipped: (what: string, loss: SkipInfo) => void;
}

/** Each method returns undefined if the key is not in the imported history. */
export interface KeyResolver {
  readonly resolveUserId: (key: string) => Promise<string | undefined>;
  readonly resolveChannelId: (key: string) => Promise<string | undefined>;
  readonly resolveUserGroupId: (key: string) => Promise<string | undefined>;
}

const NO_IDS = { users: new Map(), channels: new Map(), userGroups: new Map() };
const FILES_MAX = limits.ATTACHMENTS_MAX;
/** Room for the fields that a row adds to the content, such as its origin. */
const ADDED_BYTES_MAX = 600;
const FORMATS: ReadonlySet<string> = new Set(CONTENT_RULES.Entity['type']?.enum);

/** Resolves the keys in the entities, and those of `others`. */
export async function resolveKeys(
  { resolveUserId, resolveChannelId, resolveUserGroupId }: KeyResolver,
  { entities }: SourceText,
  others: readonly string[] = [],
): Promise<Pick<ContentContext, 'users' | 'channels' | 'userGroups'>> {
  if (entities.length + others.length === 0) return NO_IDS;
  const resolve = async (keys: readonly string[], find: KeyResolver['resolveUserId']) => {
    const ids = new Map<string, string>();
    for (const key of new Set(keys)) {
      const id = await find(key);
      if (id !== undefined) ids.set(key, id);
    }
    return ids;
  };
  const userGroups = entities.flatMap(({ userGroup }) => userGroup ?? []);
  const channels = entities.flatMap(({ conversation }) => conversation ?? []);
  return {
    users: await resolve([...listMentioned(entities), ...others], resolveUserId),
    channels: await resolve(channels, resolveChannelId),
    userGroups: await resolve(userGroups, resolveUserGroupId),
  };
}

function listMentioned(entities: readonly SourceEntity[]): ReadonlySet<string> {
  return new Set(entities.flatMap(({ person, people }) => person ?? people ?? []));
}

/** Estimates the length of `buildContents`' result before the files are uploaded. */
export function countParts({ text: { body }, files }: SourceContent): number {
  const texts = hasAllowedLength(body)
    ? []
    : splitText({ body, entities: [] }, limits.BODY_CODE_POINTS_MAX);
  return Math.max(1, texts.length, Math.ceil(files.length / FILES_MAX));
}

/** Returns several messages if the text is too long for one, or has too many files. */
export function buildContents(
  { text: given, custom, expireAfterMs, fallback, poll, card }: SourceContent,
  context: ContentContext,
): readonly Fields<TextMessage>[] {
  const { uploads, reportSkipped } = context;
  const attachments = uploads.flatMap((upload) =>
    'mediaId' in upload
      ? [toAttachmentShape(upload)]
      : 'attachment' in upload
        ? [upload.attachment]
        : [],
  );
  // A skipped file is replaced by its name, so that the message is still imported along with its replies and reactions.
  const names = uploads.flatMap((upload) =>
    'problem' in upload
      ? [
          formatLink(
            '📎',
            upload.file.name,
            (upload.file.link ?? upload.file.unavailable)?.pageUrl ?? '',
          ),
        ]
      : [],
  );
  const joined: SourceText = names.length === 0 ? given : joinLines([given, ...names]);
  const entities = joined.entities.filter(isValidEntity).map(normalizeLanguage);
  if (entities.length < joined.entities.length)
    reportSkipped('messages with invalid links or formatting (the text is imported)', {
      isExpected: true,
    });
  const written = { body: joined.body, entities };
  const extras: Fields<TextMessage> = {
    ...(custom && { custom: { schema: custom.schema, data: Buffer.from(custom.data, 'base64') } }),
    ...(fallback !== undefined && { fallback }),
    ...(poll && { poll }),
    ...(card && { card }),
  };
  const build = (texts: readonly SourceText[]): Fields<TextMessage>[] => {
    const length = Math.max(1, texts.length, Math.ceil(attachments.length / FILES_MAX));
    const contents: Fields<TextMessage>[] = [];
    for (let i = 0; i < length; i++) {
      const some = attachments.slice(i * FILES_MAX, (i + 1) * FILES_MAX);
      const part = texts[i];
      contents.push({
        ...(part && { text: toTextShape(part, context) }),
        ...(some.length > 0 && { attachments: some }),
        ...(i === 0 && extras),
        ...(expireAfterMs !== 0 && { expireAfterMs }),
      });
    }
    return contents;
  };
  const texts = written.body === '' ? [] : splitText(written, limits.BODY_CODE_POINTS_MAX);
  // The splitter's estimate is cautious, so it also splits some messages that the server can hold.
  if (texts.length > 1 && hasAllowedLength(written.body)) {
    const whole = build([written]);
    const bytes = getCodec(TextMessageSchema).encode(whole[0] ?? {}).length + ADDED_BYTES_MAX;
    const mentioned = listMentioned(entities);
    if (bytes <= limits.CONTENT_BYTES_MAX && mentioned.size <= limits.MENTIONS_MAX) return whole;
  }
  return build(texts);
}

function hasAllowedLength(body: string): boolean {
  const max = limits.BODY_CODE_POINTS_MAX;
  return body.length <= max || (body.length <= 2 * max && Array.from(body).length <= max);
}

/** The server rejects the whole message if a single entity is invalid. */
function isValidEntity({ type, url = '' }: SourceEntity): boolean {
  if (type !== 'link') return FORMATS.has(type) && url === '';
  return url.trim() !== '' && url.length <= limits.URL_CODE_POINTS_MAX && !isScriptUrl(url);
}

function normalizeLanguage({ language: given = '', ...entity }: SourceEntity): SourceEntity {
  const language = given.toLowerCase();
  return entity.type === 'pre' && CODE_LANGUAGE.test(language) ? { ...entity, language } : entity;
}

/** References to users, channels and user groups that do not exist on this server are treated as plain text. */
function toTextShape(
  { body, entities }: SourceText,
  { users, channels, userGroups }: ContentContext,
): Fields<Text> {
  const kept = entities.flatMap(
    ({
      person = '',
      conversation = '',
      userGroup = '',
      people = [],
      ...entity
    }): Fields<Entity>[] => {
      const [userId, conversationId] = [users.get(person), channels.get(conversation)];
      if (entity.type === 'mention') return userId === undefined ? [] : [{ ...entity, userId }];
      if (entity.type === 'mention_group') {
        const userGroupId = userGroups.get(userGroup);
        const userIds = people.flatMap((key) => users.get(key) ?? []);
        return userGroupId === undefined ? [] : [{ ...entity, userGroupId, userIds }];
      }
      if (entity.type !== 'channel') return [entity];
      return conversationId === undefined ? [] : [{ ...entity, conversationId }];
    },
  );
  return { body: body.toWellFormed().replace(CONTROLS, ' '), entities: kept };
}

/**
 * Control characters that are not allowed in messages. They are replaced with spaces to preserve the offsets of the
 * text that follows.
 */
// oxlint-disable-next-line no-control-regex -- the pattern matches these characters on purpose
const CONTROLS = /[\u0000-\u0008\u000e-\u001f]/g;

function toAttachmentShape({
  file,
  mediaId,
  sizeBytes,
  thumbnail,
}: UploadedFile): Fields<AttachmentShape> {
  const { name, mimeType, width = 0, height = 0, durationMs = 0, preview, waveform } = file;
  return {
    ...{ mediaId, name, mimeType, sizeBytes, width, height, durationMs },
    ...(thumbnail && {
      thumbnail: {
        mediaId: thumbnail.mediaId,
        mimeType: thumbnail.file.mimeType,
        sizeBytes: thumbnail.sizeBytes,
      },
    }),
    ...(preview === undefined ? {} : { preview: Buffer.from(preview, 'base64') }),
    ...(waveform === undefined ? {} : { waveform: Buffer.from(waveform, 'base64') }),
  };
}
