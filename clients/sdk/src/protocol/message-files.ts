/** The files that a message references, which the server cannot see in an encrypted message. */
import type { Attachment, TextMessage } from './contract.ts';

/** Older servers reject a message that has a thumbnail. */
const THUMBNAILS_LEVEL = 11;

export function listMediaIds({ attachments = [], card }: TextMessage = {}): string[] {
  return [...attachments.flatMap((file) => [file, file.thumbnail]), card?.picture].flatMap(
    (file) => file?.mediaId ?? [],
  );
}

/** Removes the thumbnail unless a server with this feature level accepts it. */
export function toAcceptedAttachment(file: Attachment, featureLevel = 0): Attachment {
  const { thumbnail: _thumbnail, ...withoutThumbnail } = file;
  return featureLevel >= THUMBNAILS_LEVEL ? file : withoutThumbnail;
}
