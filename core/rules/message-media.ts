/** The files that a message references. They are retained as long as the message and are visible to anyone who can read it. */
interface MediaReferences<File = { readonly mediaId: string }> {
  readonly attachments: readonly (File & { readonly thumbnail?: File | undefined })[];
  readonly card?: { readonly picture?: File | undefined } | undefined;
}

interface MediaContent {
  readonly message?: MediaReferences | undefined;
  /** An encrypted message lists its files outside the ciphertext. */
  readonly sealed?: { readonly mediaIds: readonly string[] } | undefined;
}

/** A file that is shared outside end-to-end encryption. `key` is empty if its readers use the stored bytes. */
export interface FileKey {
  readonly mediaId: string;
  readonly key: Uint8Array;
}

/** The one list of a message's files: each attachment followed by its thumbnail, and then the link preview's image. */
function getMessageFiles<File>({ attachments, card }: MediaReferences<File>): File[] {
  const files: File[] = [];
  for (const attachment of attachments) {
    files.push(attachment);
    if (attachment.thumbnail !== undefined) files.push(attachment.thumbnail);
  }
  if (card?.picture !== undefined) files.push(card.picture);
  return files;
}

/** Returns the keys that a message gives for a file. Returns none for end-to-end encrypted content. */
export function getFileKeys(
  content: { readonly message?: MediaReferences<FileKey> | undefined } | undefined,
  mediaId: string,
): Uint8Array[] {
  const files = content?.message === undefined ? [] : getMessageFiles(content.message);
  return files.filter((file) => file.mediaId === mediaId).map(({ key }) => new Uint8Array(key));
}

export function getMessageMediaIds(message: MediaReferences): string[] {
  return getMessageFiles(message).map(({ mediaId }) => mediaId);
}

/** Accepts any kind of content, although only messages can reference files. */
export function getMediaIds(content: MediaContent | undefined): readonly string[] {
  if (content?.message !== undefined) return getMessageMediaIds(content.message);
  return content?.sealed?.mediaIds ?? [];
}
