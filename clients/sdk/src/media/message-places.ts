/** Identifies the message that a stored file belongs to. */
import type { Message } from '../protocol/contract.ts';
import type { CacheTable, StorePut } from '../storage/store-port.ts';
import type { FilePlace } from './download.ts';

export function formatPlace({ conversationId, sequence }: FilePlace): string {
  return `${conversationId}/${sequence}`;
}

/** Returns the messages whose content a write removes from the device, because of a deletion, an expiry or an eviction. */
export function findRemovedPlaces(puts: readonly StorePut<CacheTable>[]): ReadonlySet<string> {
  const removed = puts.filter(
    ({ table, value }) =>
      table === 'messages' && (value === undefined || (value as Message).deleted === true),
  );
  return new Set(removed.map(({ key }) => key.join('/')));
}
