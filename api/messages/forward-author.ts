/** Only the server names a forwarded message's author, so that nobody can attribute their own words to another user. */
import type { Plain } from '../../proto/codec.ts';
import type { Message } from '../../proto/gen/parley/v1/types_pb.ts';
import type { Content } from '../methods/contract.ts';

export type ForwardSource = Plain<Message>;

/** Returns the content without the author that the client claims, or undefined if it claims none. */
export function removeForwardAuthor(content: Content | undefined): Content | undefined {
  if (!content?.message?.forwardUserId) return undefined;
  return { ...content, message: { ...content.message, forwardUserId: '' } };
}

/** Returns the content as the sender's own message or edit. */
export function removeForward(content: Content | undefined): Content | undefined {
  const original = content?.message ?? content?.edit?.message;
  if (content === undefined || original === undefined) return content;
  const message = { ...original, forwardOf: '' };
  return content.edit
    ? { ...content, edit: { ...content.edit, message } }
    : { ...content, message };
}

/** Returns the content with its author, or undefined unless it is a faithful copy of the source. */
export function addForwardAuthor(
  content: Content | undefined,
  source: ForwardSource,
): Content | undefined {
  const original = source.content?.message;
  if (original === undefined || content?.message === undefined) return undefined;
  // An import can use one account for several authors.
  if (original.origin?.sender || !isCopy(content.message, original)) return undefined;
  const forwardUserId = original.forwardOf === '' ? source.senderUserId : original.forwardUserId;
  return { ...content, message: { ...content.message, forwardUserId } };
}

type TextMessage = NonNullable<Content['message']>;

/** A copy has the same text and files. It may omit the other parts, but cannot add or change them. */
function isCopy(copy: TextMessage, original: TextMessage): boolean {
  const isSame = (part: keyof TextMessage): boolean =>
    JSON.stringify(copy[part]) === JSON.stringify(original[part]);
  const entities = new Set(original.text?.entities.map((entity) => JSON.stringify(entity)));
  return (
    copy.text?.body === original.text?.body &&
    (copy.text?.entities ?? []).every((entity) => entities.has(JSON.stringify(entity))) &&
    copy.buttons.length === 0 &&
    hasSameFiles(copy, original) &&
    (['card', 'custom', 'poll', 'fallback'] as const).every((part) => !copy[part] || isSame(part))
  );
}

/** A client that does not know thumbnails omits them. */
function hasSameFiles({ attachments: copies }: TextMessage, { attachments }: TextMessage): boolean {
  const expected = attachments.map((file, i) =>
    copies[i]?.thumbnail === undefined ? { ...file, thumbnail: undefined } : file,
  );
  return JSON.stringify(copies) === JSON.stringify(expected);
}
