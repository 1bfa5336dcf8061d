/**
 * Tracks the boundary between plaintext history and encrypted messages in a conversation that was not encrypted from
 * the start. The server could forge any plaintext row, so the boundary can only move backward and is never later than
 * an encrypted row.
 */
import type { ServerCalls } from '../protocol/server-calls.ts';
import type { ConversationLog } from '../log/conversation-log.ts';
import type { Body, ConversationResource, Sequence } from '../protocol/contract.ts';
import { getContent, type CountedItem, type Item } from './batch-items.ts';
import type { Reactor } from './changes.ts';
import { recordPin, type SealedRecord } from './sealed-records.ts';

interface Evidence {
  /** This device's copy of the conversation from before the batch. */
  readonly known: ConversationResource | undefined;
  readonly counted: readonly CountedItem[];
  readonly items: readonly Item[];
}

/** Records are loaded lazily, so this field is copied onto the stored resource, where the views can read it. */
type MarkedResource = ConversationResource & Pick<SealedRecord, 'plaintextThrough'>;

/**
 * A placeholder boundary, used when only the vault says that the conversation is encrypted. It is lowered to the real
 * boundary as soon as that is known.
 */
export const UNKNOWN_BOUNDARY: Sequence = Number.MAX_SAFE_INTEGER;
const REACTOR_PAGES_MAX = 20;

/** Returns true if this content belongs to the row that enabled encryption. */
export function enablesEncryption(content: Body | undefined): boolean {
  return content?.update?.fields?.includes('encryption') === true;
}

/** Whether the row was written before encryption was turned on. */
export function isPlaintextHistory(record: SealedRecord | undefined, sequence: Sequence): boolean {
  return sequence < (record?.encryptedFrom ?? 0);
}

/**
 * Returns true if the resource specifies a boundary. A resource created on this device does not, because it does not
 * have an MLS epoch yet.
 */
function describesEncryption(
  resource: ConversationResource | undefined,
): resource is ConversationResource {
  if (resource?.encryption !== 'mls') return false;
  return (resource.mlsEpoch ?? 0) > 0 || resource.encryptedFrom === UNKNOWN_BOUNDARY;
}

/** Updates the boundary from a batch, and preserves any pins from before the boundary. */
export function updateBoundary(record: SealedRecord, { known, counted, items }: Evidence): void {
  const lower = (sequence: Sequence): void => {
    record.encryptedFrom = Math.min(record.encryptedFrom ?? sequence, sequence);
  };
  const resources = counted.flatMap(({ resource }) =>
    describesEncryption(resource) ? [resource] : [],
  );
  if (describesEncryption(known)) lower(known.encryptedFrom ?? 0);
  for (const { encryptedFrom = 0 } of resources) lower(encryptedFrom);
  for (const item of items) {
    const content = getContent(item);
    if (content?.sealed !== undefined || enablesEncryption(content)) lower(item.row.sequence);
  }
  for (const { row } of items)
    if (isPlaintextHistory(record, row.sequence))
      record.plaintextThrough = Math.max(record.plaintextThrough ?? 0, row.sequence);
  // We don't know which row pinned the message, so use the message's own sequence number. That way, any encrypted unpin
  // counts as newer.
  for (const pinned of resources.flatMap(({ pins = [] }) => pins))
    if (isPlaintextHistory(record, pinned)) recordPin(record, pinned, pinned);
}

/** Treats the rows that were cached before the conversation was known to be encrypted as plaintext. Call this before `updateBoundary`. */
export function recordCachedPlaintext(
  record: SealedRecord,
  log: ConversationLog | undefined,
): void {
  if (record.plaintextThrough !== undefined) return;
  const isUnopened = record.encryptedFrom === undefined && log?.resource.encryption !== 'mls';
  record.plaintextThrough = isUnopened ? (log?.mainRanges.at(-1)?.through ?? 0) : 0;
}

/** Copies `plaintextThrough` into a resource, overwriting any value from the server. Returns true if the value changed. */
export function markPlaintext(
  resource: MarkedResource,
  { plaintextThrough = 0 }: SealedRecord,
): boolean {
  if ((resource.plaintextThrough ?? 0) === plaintextThrough) return false;
  Object.assign(resource, { plaintextThrough });
  return true;
}

/** For a conversation that is known to be encrypted, returns the highest row that may be shown as plaintext. */
export function getPlaintextThrough(log: ConversationLog | undefined): Sequence {
  const resource: MarkedResource | undefined = log?.resource;
  return (resource?.encryption === 'mls' ? resource.plaintextThrough : log?.head) ?? 0;
}

/**
 * Returns true if this row is a plaintext edit, reaction or pin that the server has already applied. The sync engine
 * handles these rows as usual.
 */
export function isPlaintextChange(record: SealedRecord, item: Item): boolean {
  if (!isPlaintextHistory(record, item.row.sequence)) return false;
  const content = getContent(item);
  // When the server pushes the user's own rows, it omits the body.
  if (content === undefined) return item.at === 'body';
  return (content.edit ?? content.reaction ?? content.pin) !== undefined;
}

/** Lists the users who reacted to a message before encryption was turned on. */
export async function listPlaintextReactors(
  connection: Pick<ServerCalls, 'callWhenReady'>,
  request: object,
): Promise<Reactor[]> {
  const listed: Reactor[] = [];
  let pageToken = '';
  for (let page = 0; page < REACTOR_PAGES_MAX; page++) {
    const answer = await connection.callWhenReady('Messages.ListReactions', {
      ...request,
      pageToken,
    });
    listed.push(...answer.reactors);
    pageToken = answer.nextPageToken ?? '';
    if (pageToken === '') break;
  }
  return listed;
}
