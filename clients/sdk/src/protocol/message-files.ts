/** The files that a message references, which the server cannot see in an encrypted message. */
import type { TextMessage } from './contract.ts';

export function listMediaIds({ attachments = [], card }: TextMessage = {}): string[] {
  return [...attachments.flatMap((file) => [file, file.thumbnail]), card?.picture].flatMap(
    (file) => file?.mediaId ?? [],
  );
}
