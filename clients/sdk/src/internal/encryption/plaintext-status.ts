/**
 * Determines whether the server will be able to read the next message in a conversation. For a new direct conversation,
 * this is not decided until the first message is sent.
 */
import type { Info } from '../../conversation-interface.ts';
import type { EncryptionState } from '../../e2ee/e2ee-interface.ts';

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
 * Returns true if the conversation does not have any messages yet and a device without keys is preventing encryption.
 * In that case, the conversation can still be encrypted if the user waits for that device.
 */
export function wouldStartPlaintext({ onServer, plainBecause }: EncryptionInfo): boolean {
  return !onServer && (plainBecause === 'here' || plainBecause === 'there');
}

/**
 * Returns why the user must confirm a forward, or undefined if it reveals nothing to the server. `undecided` is a new
 * direct conversation, which starts unencrypted if one of its users turns out to have no keys.
 */
export function getForwardRisk(
  from: Pick<Info, 'encrypted'>,
  to: EncryptionInfo,
  phase: EncryptionState['phase'],
): 'plaintext' | 'undecided' | undefined {
  if (!from.encrypted || to.encrypted) return undefined;
  return isKnownPlaintext(to, phase) ? 'plaintext' : 'undecided';
}
