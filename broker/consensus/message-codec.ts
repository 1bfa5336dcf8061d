/**
 * The wire format of messages between replicas. Each message is the payload of one record on the Link between two
 * nodes, and the record identifies the shard. All values are little-endian (core/bytes.ts).
 *
 * A message starts with a u8 version, u8 kind, u8 flag, u53 sender, u53 receiver and u53 term. The kind-specific fields
 * follow in the order that `writeBody` writes them. An entry consists of a u53 term, u53 index, u8 kind, u32 payload
 * length and the payload.
 */
import { ByteReader, ByteWriter, allocateTransient } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import type { Index, ReplicaId, Term } from '../../core/ids.ts';
import type { AppendRequest, Configuration, Entry, EntryKind, Message } from './message.ts';

const VERSION = 1;
const ENVELOPE_BYTES = 27;
const ENTRY_HEADER_BYTES = 21;

/** The order of this list determines each kind's number on the wire. Never reuse a number for a different kind. */
const KINDS = [
  'pre-vote',
  'pre-vote-reply',
  'vote',
  'vote-reply',
  'append',
  'append-reply',
  'append-rejection',
  'heartbeat',
  'heartbeat-reply',
  'snapshot',
  'timeout-now',
  'stale-term',
] as const satisfies readonly Message['kind'][];
const ENTRY_KINDS = ['command', 'claim', 'config'] as const satisfies readonly EntryKind[];

export function encodeMessage(message: Message): Uint8Array {
  return writeMessage(message, new ByteWriter(allocateTransient(computeSize(message)))).finish();
}

/** Returns the encoded size of an append, so that it can be written directly into the send buffer. */
export function getAppendSize(append: AppendRequest): number {
  return computeSize(append);
}

export function writeAppend(append: AppendRequest, into: Uint8Array): void {
  writeMessage(append, new ByteWriter(into));
}

function writeMessage(message: Message, writer: ByteWriter): ByteWriter {
  writer.u8(VERSION).u8(KINDS.indexOf(message.kind)).u8(encodeFlag(message));
  writer.u53(message.from).u53(message.to).u53(message.term);
  writeBody(writer, message);
  return writer;
}

/**
 * Entries are copied with `copy`, because the replica holds on to them long after the Link has reused its buffer.
 * Throws MALFORMED if the input is not a valid message for this version.
 */
export function decodeMessage(bytes: Uint8Array, copy: Copy = (own) => own.slice()): Message {
  try {
    return readMessage(bytes, copy);
  } catch (error) {
    throw new ParleyError(
      'MALFORMED',
      'cannot decode a message from another replica',
      {},
      { cause: error },
    );
  }
}

function computeSize(message: Message): number {
  if (message.kind !== 'append') return 128;
  return message.entries.reduce(
    (sum, { payload }) => sum + ENTRY_HEADER_BYTES + payload.length,
    ENVELOPE_BYTES + 28,
  );
}

function encodeFlag(message: Message): number {
  switch (message.kind) {
    case 'pre-vote-reply':
    case 'vote-reply':
      return Number(message.isGranted);
    case 'vote':
      return Number(message.isTransfer);
    default:
      return 0;
  }
}

function writeBody(writer: ByteWriter, message: Message): void {
  switch (message.kind) {
    case 'pre-vote':
    case 'vote':
      writer.u53(message.lastIndex).u53(message.lastTerm);
      return;
    case 'append':
      writer.u53(message.previousIndex).u53(message.previousTerm).u53(message.commit);
      writer.u32(message.entries.length);
      for (const entry of message.entries) writeEntry(writer, entry);
      return;
    case 'append-reply':
      writer.u53(message.index);
      return;
    case 'append-rejection':
      writer.u53(message.rejectedIndex).u53(message.hintIndex).u53(message.hintTerm);
      return;
    case 'heartbeat':
      writer.u53(message.commit).u53(message.round);
      return;
    case 'heartbeat-reply':
      writer.u53(message.round);
      return;
    case 'snapshot':
      writer.u53(message.snapshot.index).u53(message.snapshot.term);
      writeConfiguration(writer, message.snapshot.configuration);
      return;
    case 'pre-vote-reply':
    case 'vote-reply':
    case 'timeout-now':
    case 'stale-term':
      return;
  }
}

function writeEntry(writer: ByteWriter, { term, index, kind, payload }: Entry): void {
  writer.u53(term).u53(index).u8(ENTRY_KINDS.indexOf(kind)).bytes(payload);
}

function writeConfiguration(writer: ByteWriter, configuration: Configuration): void {
  for (const ids of [configuration.voters, configuration.outgoing, configuration.learners]) {
    writer.u16(ids.length);
    for (const id of ids) writer.u53(id);
  }
}

function readMessage(bytes: Uint8Array, copy: Copy): Message {
  const reader = new ByteReader(bytes);
  const version = reader.u8();
  const kind = KINDS[reader.u8()];
  if (version !== VERSION || kind === undefined) throw new RangeError(`version ${version}`);
  const flag = reader.u8() === 1;
  const envelope = {
    from: reader.u53() as ReplicaId,
    to: reader.u53() as ReplicaId,
    term: reader.u53() as Term,
  };
  const message = readBody(reader, { kind, flag, envelope }, copy);
  if (reader.remaining > 0) throw new RangeError('trailing bytes after the message');
  return message;
}

/** Copies bytes into memory that is safe to retain. */
export type Copy = (bytes: Uint8Array) => Uint8Array;

type Envelope = Pick<Message, 'from' | 'to' | 'term'>;

interface MessageHeader {
  readonly kind: Message['kind'];
  readonly flag: boolean;
  readonly envelope: Envelope;
}

function readBody(
  reader: ByteReader,
  { kind, flag, envelope }: MessageHeader,
  copy: Copy,
): Message {
  const index = (): Index => reader.u53() as Index;
  const term = (): Term => reader.u53() as Term;
  switch (kind) {
    case 'pre-vote':
      return { kind, ...envelope, lastIndex: index(), lastTerm: term() };
    case 'vote':
      return { kind, ...envelope, lastIndex: index(), lastTerm: term(), isTransfer: flag };
    case 'pre-vote-reply':
    case 'vote-reply':
      return { kind, ...envelope, isGranted: flag };
    case 'append': {
      const previous = { previousIndex: index(), previousTerm: term(), commit: index() };
      return { kind, ...envelope, ...previous, entries: readEntries(reader, copy) };
    }
    case 'append-reply':
      return { kind, ...envelope, index: index() };
    case 'append-rejection':
      return { kind, ...envelope, rejectedIndex: index(), hintIndex: index(), hintTerm: term() };
    case 'heartbeat':
      return { kind, ...envelope, commit: index(), round: reader.u53() };
    case 'heartbeat-reply':
      return { kind, ...envelope, round: reader.u53() };
    case 'snapshot': {
      const place = { index: index(), term: term() };
      return {
        kind,
        ...envelope,
        snapshot: { ...place, configuration: readConfiguration(reader) },
      };
    }
    case 'timeout-now':
    case 'stale-term':
      return { kind, ...envelope };
  }
}

function readEntries(reader: ByteReader, copy: Copy): Entry[] {
  const count = reader.u32();
  // Copy all the entries into one buffer, because they arrive together and are released together.
  const own = new ByteReader(copy(reader.rest()));
  const entries: Entry[] = [];
  for (let i = 0; i < count; i++) {
    const place = { term: own.u53() as Term, index: own.u53() as Index };
    const kind = ENTRY_KINDS[own.u8()];
    if (kind === undefined) throw new RangeError('unknown entry kind');
    entries.push({ ...place, kind, payload: own.bytes() });
  }
  if (own.remaining > 0) throw new RangeError('trailing bytes after the entries');
  return entries;
}

function readConfiguration(reader: ByteReader): Configuration {
  const ids = (): ReplicaId[] =>
    Array.from({ length: reader.u16() }, () => reader.u53() as ReplicaId);
  return { voters: ids(), outgoing: ids(), learners: ids() };
}
