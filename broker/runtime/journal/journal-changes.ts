/**
 * The change feed for readers outside the broker. It lists the conversations in a shard that changed after a given
 * index, using both the stored journal and unflushed changes. For a new reader, it lists all stored conversations. Each
 * reader keeps its own cursor. The journal is trimmed without waiting for readers, so a reader whose cursor is older
 * than the oldest journal record has to start over.
 */
import { compareBytes, sameBytes } from '../../../core/bytes.ts';
import { IdMap } from '../../../core/collections/id-map.ts';
import { ID_BYTES, getSlot } from '../../../core/ids.ts';
import type { StateStore } from '../../../storage-engine/contract.ts';
import {
  headerUnitsRange,
  journalRange,
  PREFIX,
  slotRange,
  type KeyRange,
} from '../../../storage-engine/keys.ts';
import { getSettingsKey } from '../../placement/shard-settings.ts';
import { scanSlots, type ShardPartition } from '../peers/shard-content.ts';
import type { ChangedConversation } from './journal-builder.ts';
import { decodeJournal, type JournalValue } from './journal.ts';
import { findValueStart } from './journal-scan.ts';
import { RowOrder } from './row-order.ts';

const VALUES_AT_ONCE = 16;
const UNITS_AT_ONCE = 64;
const CONVERSATIONS_AT_ONCE = 1024;

export interface JournalChanges {
  /** Does not contain duplicates, but may include conversations that have not changed. */
  readonly conversations: readonly ChangedConversation[];
  /** The result is complete up to and including this index. */
  readonly through: number;
  /** True if the journal starts after the requested index, so changes may be missing. */
  readonly isTrimmed: boolean;
  /** True if the journal continues after `through`. */
  readonly hasMore: boolean;
}

/** A shard's changes that are not in the stored journal yet, captured within a single event loop iteration. */
export interface UnflushedChanges {
  readonly applied: number;
  /** Everything at or below this index is in the stored journal. */
  readonly flushedIndex: number;
  readonly conversations: readonly ChangedConversation[];
}

export async function readChanges(
  state: StateStore,
  shard: number,
  after: number,
  unflushed: UnflushedChanges,
): Promise<JournalChanges> {
  const { applied, flushedIndex } = unflushed;
  if (after >= flushedIndex)
    return {
      conversations: dedupeChanges(unflushed.conversations),
      through: applied,
      isTrimmed: false,
      hasMore: false,
    };
  const first = await findValueStart(state, shard, after + 1);
  if (first === 0) return { conversations: [], through: after, isTrimmed: true, hasMore: true };
  const range = { ...journalRange(shard, first), limit: VALUES_AT_ONCE };
  const values = (await state.range(range)).map(({ value }) => decodeJournal(value));
  const found = values.flatMap((value) => filterChanged(value, after));
  const isWhole = values.length < VALUES_AT_ONCE;
  return {
    conversations: dedupeChanges(isWhole ? [...found, ...unflushed.conversations] : found),
    through: isWhole ? applied : (values.at(-1)?.lastIndex ?? after),
    isTrimmed: false,
    hasMore: !isWhole,
  };
}

/** Returns the conversations that changed after the given index. */
export function filterChanged(value: JournalValue, after: number): ChangedConversation[] {
  const { changes, order, firstIndex } = value;
  const inRecord = changes.map(({ firstSequence }) => firstSequence);
  const firstRows =
    after < firstIndex || order.length === 0
      ? inRecord
      : RowOrder.decode(order, firstIndex, inRecord).listFirstSequences(after, changes.length);
  return changes.flatMap(({ conversation, index, registers }, i) =>
    index > after || registers.some((own) => own.index > after)
      ? { conversation: conversation.slice(), firstRow: firstRows[i] ?? 0 }
      : [],
  );
}

/** Removes duplicates. If a conversation appears twice, keeps the lower of the two first sequence numbers. */
function dedupeChanges(changes: readonly ChangedConversation[]): readonly ChangedConversation[] {
  const found = new IdMap<ChangedConversation>();
  for (const change of changes) {
    const before = found.get(change.conversation);
    if (before === undefined || before.firstRow === 0) found.set(change.conversation, change);
  }
  return [...found.values()];
}

/**
 * Returns the shard's stored conversations after `after` (empty to start from the beginning), ordered by slot and ID.
 * An empty result means that there are no more. Conversations created since the last flush are returned by
 * `readChanges`.
 */
export async function listStored(
  state: StateStore,
  partition: ShardPartition,
  after: Uint8Array,
): Promise<readonly Uint8Array[]> {
  const found: Uint8Array[] = [];
  const settings = getSettingsKey(partition.shard);
  const isFirst = after.length !== ID_BYTES;
  // Skip past all the units that belong to the last conversation we returned.
  let behind = isFirst ? undefined : headerUnitsRange(after).lt;
  const getRange = (slot: number): KeyRange => slotRange(PREFIX.header, slot);
  // After a split, `after` may belong to the other half.
  const { shard, shards } = partition;
  const firstSlot = isFirst ? shard : shard + Math.ceil((getSlot(after) - shard) / shards) * shards;
  for await (const { gte, lt } of scanSlots(state, partition, getRange, firstSlot)) {
    let from = behind !== undefined && compareBytes(behind, gte) > 0 ? behind : gte;
    behind = undefined;
    for (let isMore = true; isMore && found.length < CONVERSATIONS_AT_ONCE;) {
      const units = await state.range({ gte: from, lt, limit: UNITS_AT_ONCE });
      for (const { key } of units) {
        const id = key.slice(ID_AT, ID_AT + ID_BYTES);
        const last = found.at(-1);
        const isKnown = last !== undefined && sameBytes(last, id);
        if (!isKnown && !sameBytes(settings, id)) found.push(id);
        from = headerUnitsRange(id).lt;
      }
      isMore = units.length === UNITS_AT_ONCE;
    }
    if (found.length >= CONVERSATIONS_AT_ONCE) break;
  }
  return found;
}

/** The offset of the conversation ID in a header key, after the prefix and slot. */
const ID_AT = 3;
