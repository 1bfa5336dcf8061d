/** Hashes a message's content, so that the importer can compare it with the stored one without reading its text. */
import { createHash } from 'node:crypto';
import type { Plain } from '../../../../proto/codec.ts';
import type { TextMessage } from '../../../../proto/gen/parley/v1/content_pb.ts';

type Content = Plain<TextMessage>;

/** Stands for a file that was not imported. */
const FILE_LINE = /^📎 .*$/gmu;
const TYPED_NAME = /[@~][\w.-]*\w/g;

/** Omits the mentions of user groups, whose IDs a dry run does not know. */
export function digestContent({
  text,
  custom,
  fallback = '',
  card,
}: Partial<Pick<Content, 'text' | 'custom' | 'fallback' | 'card'>>): number {
  const entities = (text?.entities ?? [])
    .filter(({ type }) => type !== 'mention_group')
    .map(({ type, offset, length, userId, url, conversationId, language }) =>
      [type, offset, length, userId, url, conversationId, language].join(' '),
    );
  return digest([
    text?.body ?? '',
    entities,
    custom && [custom.schema, Buffer.from(custom.data).toString('base64')],
    fallback,
    card && [card.url, card.title, card.description],
  ]);
}

/** Describes a text without its mentions, channel links and file names, which a later export may no longer resolve. */
export interface Wording {
  readonly wordingDigest: number;
  /** The number of references that are resolved. */
  readonly referenceCount: number;
}

export function describeWording({ text }: Partial<Pick<Content, 'text'>>): Wording {
  const { body = '', entities = [] } = text ?? {};
  const references = entities
    .filter(({ type }) => type === 'mention' || type === 'channel')
    .sort((a, b) => a.offset - b.offset);
  const pieces: string[] = [];
  let from = 0;
  for (const { offset, length } of references) {
    pieces.push(body.slice(from, offset));
    from = offset + length;
  }
  const rest = [...pieces, body.slice(from)].join('\0');
  const names = rest.match(FILE_LINE)?.filter((line) => line !== '📎 file') ?? [];
  return {
    wordingDigest: digestText(rest.replace(FILE_LINE, '📎').replace(TYPED_NAME, '\0')) % 2 ** 32,
    referenceCount: references.length + names.length,
  };
}

export function digestText(body: string): number {
  return digest([body]);
}

/** The digest of a part that has only files. */
export const EMPTY_DIGEST: number = digestContent({});

/** Hashes the fields that no edit can change. */
export function digestFixedFields(message: Content): number {
  const { origin, forwardOf, forwardUserId, expireAfterMs, poll, threadBroadcast } = message;
  const fields = [
    origin?.sender ?? '',
    forwardOf !== '' && forwardUserId,
    expireAfterMs,
    poll && [poll.question, poll.options, poll.multiple],
    threadBroadcast,
  ];
  return digest(fields) % 2 ** 32;
}

function digest(fields: readonly unknown[]): number {
  return createHash('sha256').update(JSON.stringify(fields)).digest().readUIntBE(0, 6);
}
