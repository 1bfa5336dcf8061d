/** Whether the server reads what is written next in a conversation. Of a new one of two that is open until its first message. */
import type { EncryptionState, Info } from '@parley/sdk';

type Known = Pick<Info, 'kind' | 'encrypted' | 'onServer' | 'plainBecause'>;

/** False also while it is not known: what the server learnt cannot be taken back. */
export function isSurelyClear(
  { kind, encrypted, onServer, plainBecause }: Known,
  phase: EncryptionState['phase'],
): boolean {
  if (encrypted) return false;
  return onServer || kind !== 'direct' || plainBecause !== undefined || phase === 'off';
}

/** A device without keys is in the way, and nobody has written yet: waiting for it still helps. */
export function wouldBeginClear({ onServer, plainBecause }: Known): boolean {
  return !onServer && (plainBecause === 'here' || plainBecause === 'there');
}
