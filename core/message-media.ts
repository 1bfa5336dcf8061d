/** The files that a message references. They are retained as long as the message and are visible to anyone who can read it. */
interface MediaReferences {
  readonly attachments: readonly { readonly mediaId: string }[];
  readonly card?: { readonly picture?: { readonly mediaId: string } | undefined } | undefined;
}

interface MediaContent {
  readonly message?: MediaReferences | undefined;
  /** An encrypted message lists its files outside the ciphertext. */
  readonly sealed?: { readonly mediaIds: readonly string[] } | undefined;
}

export function getMessageMediaIds({ attachments, card }: MediaReferences): string[] {
  const picture = card?.picture === undefined ? [] : [card.picture];
  return [...attachments, ...picture].map(({ mediaId }) => mediaId);
}

/** Accepts any kind of content, although only messages can reference files. */
export function getMediaIds(content: MediaContent | undefined): readonly string[] {
  if (content?.message !== undefined) return getMessageMediaIds(content.message);
  return content?.sealed?.mediaIds ?? [];
}
