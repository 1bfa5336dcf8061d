/**
 * A shard's log stored in an engine. The engine only orders records: it may store duplicates and interleave records
 * from several writers. Each record therefore identifies the entry it follows, and is valid only if it is the first
 * record to follow that entry. Every reader derives the same chain. A claim continues the chain in a later term, after
 * which records from the previous owner are no longer valid.
 *
 * Writers obey two rules. First, a record must follow an entry that its writer knows is committed. Second, an owner
 * that retries a record must resend exactly the same entries, so records within a term never overlap.
 */
import { ByteReader, ByteWriter } from '../../core/bytes.ts';
import type { Index, Term } from '../../core/ids.ts';
import { invariant } from '../../core/invariant.ts';
import type { EntryId } from './contract.ts';
import { getEra } from './log-backend.ts';
import type { Entry, EntryKind } from './message.ts';
import type { RaftLog } from './raft-log.ts';

const VERSION = 1;
const KINDS: readonly EntryKind[] = ['claim', 'command', 'config'];
const HEAD_BYTES = 40;
export const ENTRY_HEADER_BYTES = 5;

export interface ChainRecord {
  readonly previous: EntryId;
  /** In a claim, this is greater than the term of `previous`. In all other records, the two are equal. */
  readonly term: Term;
  /** A random ID that lets a replica recognize its own claim and distinguish it from a claim made before a restart. */
  readonly writer: number;
  /** At least one entry. A claim has exactly one. */
  readonly entries: readonly Entry[];
}

/**
 * `continues` means that the record's entries come next in the log. `gap` means that the record follows a committed
 * entry that is missing locally.
 */
export type RecordFit = 'continues' | 'ignored' | 'gap';

/** Encodes a record in the format that engines store. Encryption at rest is applied afterward. */
export function encodeRecord({ previous, term, writer, entries }: ChainRecord): Uint8Array {
  const bytes = entries.reduce((sum, { payload }) => sum + ENTRY_HEADER_BYTES + payload.length, 0);
  const out = new ByteWriter(HEAD_BYTES + bytes).u8(VERSION);
  out.u53(previous.index).u53(previous.term).u53(term).u53(writer).u32(entries.length);
  for (const { kind, payload } of entries) out.u8(KINDS.indexOf(kind)).bytes(payload);
  return out.finish();
}

/** Payloads are views of `bytes`. */
export function decodeRecord(bytes: Uint8Array): ChainRecord {
  const input = new ByteReader(bytes);
  const version = input.u8();
  invariant(version === VERSION, 'chain.version-known', { version });
  const previous = { index: input.u53() as Index, term: input.u53() as Term };
  const term = input.u53() as Term;
  const writer = input.u53();
  const entries = Array.from({ length: input.u32() }, (_, i): Entry => {
    const kind = KINDS[input.u8()];
    invariant(kind !== undefined, 'chain.entry-kind-known');
    return { term, index: (previous.index + 1 + i) as Index, kind, payload: input.bytes() };
  });
  return { previous, term, writer, entries };
}

export function isClaim({ previous, term }: ChainRecord): boolean {
  return term > previous.term;
}

export function getLastIndex({ previous, entries }: ChainRecord): Index {
  return (previous.index + entries.length) as Index;
}

/**
 * Determines where a record from the engine's era fits in the log. Assumes that the reader delivers records in the
 * order the engine stored them and has not skipped any record that extends the committed part of this log.
 */
export function classifyRecord(record: ChainRecord, log: RaftLog): RecordFit {
  const { previous, term } = record;
  const { commit } = log;
  if (previous.index > commit) {
    // The first claim in an era proves that the move was committed, even if this replica does not know that yet.
    const isFirst = getEra(previous.term) < getEra(term);
    return isFirst && log.termAt(previous.index) === previous.term ? 'continues' : 'gap';
  }
  if (getLastIndex(record) <= commit) return 'ignored';
  // A leader may have sent only part of the record.
  const follows = previous.index === commit ? previous.term : term;
  return log.termAt(commit) === follows ? 'continues' : 'ignored';
}
