/**
 * A shard's log in an engine. The engine only orders records; it may hold one twice, and mix those of several
 * writers. So each record names the entry that it follows, and counts only if it is the first to continue from
 * there. Every reader comes to the same chain. A claim continues it in a later term, after which no record of the
 * earlier owner fits.
 *
 * Writers keep two rules. A record follows an entry that its writer knows as committed. And an owner that
 * repeats a record repeats all of it and no more, so the records of a term never overlap.
 */
import { ByteReader, ByteWriter } from '../../core/bytes.ts';
import type { Index, Term } from '../../core/ids.ts';
import { invariant } from '../../core/invariant.ts';
import type { LogPlace } from './contract.ts';
import { eraOf } from './keeper.ts';
import type { Entry, EntryKind } from './message.ts';
import type { RaftLog } from './raft-log.ts';

const VERSION = 1;
const KINDS: readonly EntryKind[] = ['claim', 'command', 'config'];
const HEAD_BYTES = 40;
export const ENTRY_HEAD_BYTES = 5;

export interface ChainRecord {
  readonly previous: LogPlace;
  /** Above that of `previous` in a claim, else the same. */
  readonly term: Term;
  /** Drawn by chance: a replica knows its own claim by it, also from that of its earlier life. */
  readonly writer: number;
  /** At least one, and in a claim no more. */
  readonly entries: readonly Entry[];
}

/** continues: its entries are the next. gap: it follows an entry that is committed and not here. */
export type Fit = 'continues' | 'ignored' | 'gap';

/** A format of what lies in engines, inside the seal. */
export function encodeRecord({ previous, term, writer, entries }: ChainRecord): Uint8Array {
  const bytes = entries.reduce((sum, { payload }) => sum + ENTRY_HEAD_BYTES + payload.length, 0);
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

export function lastIndexOf({ previous, entries }: ChainRecord): Index {
  return (previous.index + entries.length) as Index;
}

/**
 * What a record of the engine's era means for a log. The reader shows records in the engine's order, and has left
 * out none that continues the committed part of this log.
 */
export function fitOf(record: ChainRecord, log: RaftLog): Fit {
  const { previous, term } = record;
  const { commit } = log;
  if (previous.index > commit) {
    // The first claim of an era proves that the move is committed, which a replica may not have been told.
    const isFirst = eraOf(previous.term) < eraOf(term);
    return isFirst && log.termAt(previous.index) === previous.term ? 'continues' : 'gap';
  }
  if (lastIndexOf(record) <= commit) return 'ignored';
  // A leader may have sent a part of the record.
  const follows = previous.index === commit ? previous.term : term;
  return log.termAt(commit) === follows ? 'continues' : 'ignored';
}
