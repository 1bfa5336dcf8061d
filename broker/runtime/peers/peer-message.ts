/** Validates messages from other replicas before they reach the core, which would treat invalid input as an internal error. */
import { ParleyError } from '../../../core/errors.ts';
import type { ReplicaId } from '../../../core/ids.ts';
import { decodeConfiguration } from '../../consensus/configuration.ts';
import { decodeMessage, type Copy } from '../../consensus/message-codec.ts';
import type { AppendRequest, Message } from '../../consensus/message.ts';

/**
 * Throws MALFORMED if the message is one that a well-behaved peer would never send to this replica. `copy` allocates
 * memory for the entries.
 */
export function decodePeerMessage(payload: Uint8Array, replica: ReplicaId, copy: Copy): Message {
  const message = decodeMessage(payload, copy);
  const { from, to, kind } = message;
  // State is transferred in dedicated records, never as a message.
  const isMeant = to === replica && from !== replica && from > 0 && kind !== 'snapshot';
  if (!isMeant || (kind === 'append' && !isValidAppend(message)))
    throw new ParleyError('MALFORMED', `invalid message between replicas: ${kind}`, { from, to });
  return message;
}

function isValidAppend({ previousIndex, previousTerm, term, entries }: AppendRequest): boolean {
  let last = { index: previousIndex, term: previousTerm };
  for (const entry of entries) {
    if (entry.index !== last.index + 1 || entry.term < last.term || entry.term > term) return false;
    if (entry.kind === 'config' && !isConfiguration(entry.payload)) return false;
    last = entry;
  }
  return true;
}

function isConfiguration(payload: Uint8Array): boolean {
  try {
    return decodeConfiguration(payload).voters.length > 0;
  } catch {
    return false;
  }
}
