/** The labels in an encrypted message, which the server needs to verify a report. They must never change. */

/** The context that a message is bound to. Decryption fails if the message is moved or attributed to a different sender. */
export interface Envelope {
  readonly conversationId: string;
  /** The commit whose secret is used to encrypt the message. */
  readonly commit: number;
  readonly senderUserId: string;
  readonly clientMessageId: string;
}

/** The sender signs this label, followed by the SHA-256 of the associated data and the SHA-256 of the content. */
export const SIGNATURE_LABEL = 'parley message 1|';

export function formatAssociatedData(envelope: Envelope): string {
  const { conversationId, commit, senderUserId, clientMessageId } = envelope;
  return `parley 1|${conversationId}|${commit}|${senderUserId}|${clientMessageId}`;
}
