/**
 * Determines whether the server can read the next message in a conversation. For a new direct conversation, this is
 * undecided until its first message.
 */
import type { EncryptionState, Info } from '@parley/sdk';

type EncryptionInfo = Pick<Info, 'kind' | 'encrypted' | 'onServer' | 'plainBecause'>;

/** Also returns false while the status is unknown, because revealing data to the server cannot be undone. */
export function isKnownPlaintext(
  { kind, encrypted, onServer, plainBecause }: EncryptionInfo,
  phase: EncryptionState['phase'],
): boolean {
  if (encrypted) return false;
  return onServer || kind !== 'direct' || plainBecause !== undefined || phase === 'off';
}

/**
 * Returns true if the conversation has no messages yet and a device without keys is preventing encryption. In that
 * case, waiting for the device would still allow encryption.
 */
export function wouldStartPlaintext({ onServer, plainBecause }: EncryptionInfo): boolean {
  return !onServer && (plainBecause === 'here' || plainBecause === 'there');
}
