/**
 * This device's state for encrypted conversations, other than their logs. Tracks which rows have been processed, along
 * with data that the server can only provide for unencrypted conversations. The records are stored in the cache and
 * written together with the data they describe.
 */
import { PINS_MAX } from '../../../../core/portable/limits.ts';
import type { ConversationLog } from '../log/conversation-log.ts';
import { addSpan, type Ranges, type Span } from '../log/ranges.ts';
import type {
  Body,
  ConversationId,
  ConversationResource,
  Sequence,
  UndecryptedRange,
  UserId,
} from '../protocol/contract.ts';
import { type GroupInfo, INFO_FIELDS, mergeGroupInfo } from '../protocol/group-info-versions.ts';
import type { ResilientStore } from '../storage/resilient-store.ts';
import { type CacheTable, type StorePut, under } from '../storage/store-port.ts';

export interface SealedRecord extends GroupInfo {
  /** The conversation's epoch. The record is invalid in any other epoch. */
  epoch: number;
  /** The rows that have been processed, including rows that have since been evicted from the cache. */
  seen: Ranges;
  /** The range of rows that are still waiting to be decrypted. */
  waiting?: Span | undefined;
  /** The rows that this device treats as read but has not reported, starting at an undecrypted message. See read-gate.ts. */
  held?: Span | undefined;
  /** The messages that members could not decrypt, and the messages that were sent again. */
  undecrypted?: readonly UndecryptedRange[];
  resent?: readonly (readonly [sender: UserId, message: Sequence])[];
  /** Other users' messages that mention this user, in ascending order. */
  mentions: readonly Sequence[];
  /** The messages that the server counts as mentions too, because their senders listed this user. Edits do not change them. */
  listedMentions?: readonly Sequence[];
  /** Messages whose mention by name has been handled, so that it starts a follow only once. */
  threadMentions?: readonly Sequence[];
  /** Messages that mention this user by name, who follows their thread when the first reply arrives. */
  mentionedRoots?: readonly Sequence[];
  /** The latest row that pinned or unpinned each message. The row number is negative for an unpin. */
  pins: readonly (readonly [message: Sequence, row: number])[];
  /** The latest row that set the name or description when they were saved in the vault. See chat-upkeep.ts. */
  infoSavedThrough?: Sequence;
  /** When this device last asked the members for the name. */
  infoRequestedAtMs?: number;
  /** The latest row after which a member may lack the group's name, and the user who caused that row. */
  came?: { readonly row: Sequence; readonly by: UserId };
  /** The latest membership change for each user. See readers.ts. */
  memberships?: readonly Membership[];
  /** Edits of deleted or expired messages that this device still has to delete on the server. */
  orphanedEdits?: readonly Sequence[];
  /** The latest row that changed either the keys or the members, and the latest row that changed the keys. */
  mlsEpoch: Sequence;
  mlsCommit: Sequence;
  /** Rows below this one are plaintext history. 0 if the conversation was encrypted from the start. See plaintext-history.ts. */
  encryptedFrom?: Sequence;
  /** The highest row that this device has accepted as plaintext. Never decreases, because those rows stay in the cache. */
  plaintextThrough?: Sequence;
}

/** `kept` means that the user left, but the commit in this row did not remove them from the tree. */
export type Membership = readonly [user: UserId, row: Sequence, state: 'joined' | 'left' | 'kept'];

/** This is more mentions than a user would realistically step through one by one. Older mentions are treated as read. */
export const MENTIONS_MAX = 256;
/** The maximum number of ranges in one report of undecrypted messages. */
export const REPORTED_SPANS_MAX = 50;
/** Limitation: beyond this number, the oldest undecrypted ranges and resent messages are forgotten. */
const UNDECRYPTED_MAX = 1_000;
/** Limitation: edits beyond this limit are left for the account's other devices or the group's admins to delete. */
const ORPHANED_EDITS_MAX = 10_000;
/** This count includes unpinned messages, which are tracked so that an older row cannot pin them again. */
const PINS_KNOWN_MAX = 200;

export class SealedRecords {
  readonly #store: ResilientStore;
  readonly #records = new Map<ConversationId, SealedRecord>();
  #loading: Promise<void> | undefined;
  #isSaved = true;

  constructor(store: ResilientStore) {
    this.#store = store;
  }

  /** Discards the in-memory records, because they belong to an earlier run or another owner. */
  reset(): void {
    this.#records.clear();
    this.#loading = undefined;
    this.#isSaved = this.#store.isSaved;
  }

  async load(): Promise<void> {
    // Storage has failed, so the record of which rows were processed is lost too.
    if (this.#isSaved && !this.#store.isSaved) this.reset();
    this.#loading ??= this.#load();
    await this.#loading;
  }

  async #load(): Promise<void> {
    for (const { key, value } of await this.#store.readCache('meta', under('sealed')))
      this.#records.set(String(key[1]), value as SealedRecord);
  }

  /** Returns undefined if there is no record or the records have not been loaded yet. */
  peek(id: ConversationId): SealedRecord | undefined {
    return this.#records.get(id);
  }

  of(id: ConversationId, epoch: number): SealedRecord {
    let record = this.#records.get(id);
    if (record === undefined || (epoch !== 0 && record.epoch !== 0 && record.epoch !== epoch)) {
      record = { epoch, seen: [], mentions: [], pins: [], mlsEpoch: 0, mlsCommit: 0 };
      this.#records.set(id, record);
    }
    if (epoch !== 0) record.epoch = epoch;
    return record;
  }

  toPut(id: ConversationId): StorePut<CacheTable> {
    return { table: 'meta', key: ['sealed', id], value: this.#records.get(id) };
  }
}

/** Marks the log's rows as seen. Call this before the rows can be evicted from the cache. */
export function markSeen(record: SealedRecord, log: ConversationLog | undefined): void {
  for (const span of log?.ranges ?? []) record.seen = addSpan(record.seen, span);
}

export function markWaiting(record: SealedRecord, sequence: Sequence): void {
  const { from, through } = record.waiting ?? { from: sequence, through: sequence };
  record.waiting = { from: Math.min(from, sequence), through: Math.max(through, sequence) };
}

export function recordMention(record: SealedRecord, sequence: Sequence): void {
  if (record.mentions.includes(sequence)) return;
  const mentions = [...record.mentions, sequence].sort((a, b) => a - b);
  record.mentions = mentions.slice(-MENTIONS_MAX);
}

export function recordPin(record: SealedRecord, message: Sequence, row: number): void {
  const known = record.pins.find(([each]) => each === message)?.[1] ?? 0;
  if (Math.abs(known) >= Math.abs(row)) return;
  const others = record.pins.filter(([each]) => each !== message);
  const pins = [...others, [message, row] as const];
  pins.sort(([, a], [, b]) => Math.abs(a) - Math.abs(b));
  record.pins = pins.slice(-PINS_KNOWN_MAX);
}

/** Records a group name or description sent by a member. Returns false if nothing changed. */
export function recordGroupInfo(
  record: SealedRecord,
  row: Sequence,
  update: NonNullable<Body['update']>,
): boolean {
  const sent: GroupInfo = {};
  for (const field of INFO_FIELDS) {
    const text = update[field];
    const since = update.since?.[field] ?? row;
    // A member must not be able to outrank later renames.
    if (text !== undefined) sent[field] = { row, text, ...(since < row && { since }) };
  }
  return mergeGroupInfo(record, sent).length > 0;
}

/** Records a member's report, which can only refer to rows before its own. */
export function recordUndecrypted(
  record: SealedRecord,
  { row, userId }: { readonly row: Sequence; readonly userId: UserId },
  spans: readonly Span[],
): void {
  const all = record.undecrypted ?? [];
  let merged: Ranges = all.filter((each) => each.userId === userId);
  for (const span of spans) if (span.through < row) merged = addSpan(merged, span);
  record.undecrypted = [
    ...all.filter((each) => each.userId !== userId),
    ...merged.map(({ from, through }) => ({ userId, from, through })),
  ]
    .sort((a, b) => a.from - b.from)
    .slice(-UNDECRYPTED_MAX);
}

export function recordResent(record: SealedRecord, sender: UserId, message: Sequence): void {
  const others = (record.resent ?? []).filter((each) => each[0] !== sender || each[1] !== message);
  record.resent = [...others, [sender, message] as const].slice(-UNDECRYPTED_MAX);
}

export function recordNewcomer(record: SealedRecord, row: Sequence, by: UserId): void {
  if (row > (record.came?.row ?? 0)) record.came = { row, by };
}

export function recordOrphanedEdits(record: SealedRecord, rows: readonly Sequence[]): void {
  if (rows.length === 0) return;
  const all = new Set([...(record.orphanedEdits ?? []), ...rows]);
  record.orphanedEdits = [...all].slice(0, ORPHANED_EDITS_MAX);
}

/** Removes references to deleted messages. */
export function removeReferences(record: SealedRecord, { from, through }: Span): void {
  const isLeft = (message: Sequence): boolean => message < from || message > through;
  record.mentions = record.mentions.filter(isLeft);
  if (record.listedMentions?.some((each) => !isLeft(each)))
    record.listedMentions = record.listedMentions.filter(isLeft);
  if (record.mentionedRoots) record.mentionedRoots = record.mentionedRoots.filter(isLeft);
  record.pins = record.pins.filter(([message]) => isLeft(message));
}

/** Counts the mentions after the user's read marker, up to the row at which the server computed its counts. */
export function countMentions(
  { mentions }: SealedRecord,
  { readThrough = 0, head = 0 }: { readonly readThrough?: Sequence; readonly head?: Sequence },
): number {
  return mentions.filter((sequence) => readThrough < sequence && sequence <= head).length;
}

/** Returns the conversation resource fields that the server cannot provide. */
export function getLocalFields({
  pins,
  name,
  description,
  undecrypted,
  resent,
  listedMentions,
}: SealedRecord): Pick<
  ConversationResource,
  'pins' | 'name' | 'description' | 'undecrypted' | 'resent' | 'listedMentions'
> {
  const pinned = pins.filter(([, row]) => row > 0).map(([message]) => message);
  return {
    pins: pinned.slice(-PINS_MAX),
    ...(undecrypted && { undecrypted }),
    ...(resent && { resent }),
    ...(listedMentions && { listedMentions }),
    ...(name === undefined ? {} : { name: name.text }),
    ...(description === undefined ? {} : { description: description.text }),
  };
}
