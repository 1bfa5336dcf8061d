/** Keeps thumbnails out of the log until every node can read them. An older node rejects a row with an unknown field. */
import type { Content } from '../methods/contract.ts';

type TextMessage = NonNullable<Content['message']>;

export function hasThumbnails(message: TextMessage | undefined): message is TextMessage {
  return message?.attachments.some(({ thumbnail }) => thumbnail !== undefined) === true;
}

/** Returns undefined if the content has no thumbnails. */
export function removeThumbnails(content: Content | undefined): Content | undefined {
  const original = content?.message ?? content?.edit?.message;
  if (content === undefined || !hasThumbnails(original)) return undefined;
  const attachments = original.attachments.map((file) => ({ ...file, thumbnail: undefined }));
  const message = { ...original, attachments };
  return content.edit
    ? { ...content, edit: { ...content.edit, message } }
    : { ...content, message };
}
