/**
 * Decoders for data from other nodes and from disk. This data is encrypted, so malformed input indicates a fault and is
 * allowed to trip an invariant. However, a bad length field must never make a decoder use memory or time out of
 * proportion to the size of the input.
 */
import { ByteReader, ByteWriter, EMPTY } from '../../core/bytes.ts';
import { COMMAND_KIND, encodeSend } from '../../core/commands/command.ts';
import { decodeCommand, encodeCommand } from '../../core/commands/command-codec.ts';
import { ParleyError } from '../../core/errors.ts';
import type { Index, ReplicaId, Term } from '../../core/ids.ts';
import {
  decodeAccountEvent,
  decodeError,
  decodeReceipts,
  encodeAccountEvent,
  encodeError,
  encodeReceipts,
} from '../../core/wire/link-payload.ts';
import {
  forEachRecord,
  payloadAt,
  RECORD,
  Slab,
  SLAB_BYTES,
  SlabWriter,
} from '../../core/wire/record.ts';
import { BODY_KIND, encodeRow, RowView } from '../../core/commands/row.ts';
import { decodeConfiguration, encodeConfiguration } from '../../broker/consensus/configuration.ts';
import { decodeMessage, encodeMessage } from '../../broker/consensus/message-codec.ts';
import { decodeOverlay, encodeOverlay, NO_OVERLAY } from '../../broker/conversation/overlay.ts';
import {
  decodeShardSettings,
  encodeShardSettings,
  DEFAULT_SETTINGS,
} from '../../broker/conversation/shard-settings.ts';
import { readStoredHeader, listSeparateSenders } from '../../broker/conversation/stored-header.ts';
import { testId, Shard } from '../../broker/conversation/test-kit.ts';
import {
  decodeApplied,
  decodeCouriers,
  decodeReplaced,
  encodeApplied,
  encodeCouriers,
  encodeReplaced,
} from '../../broker/runtime/flush/shard-meta.ts';
import {
  decodeJournal,
  encodeMemberships,
  encodeSpan,
} from '../../broker/runtime/journal/journal.ts';
import { decodeEntries, encodeEntries } from '../../broker/runtime/peers/state-parts.ts';
import { decodeStoredOverlay, encodeStoredOverlay } from '../../broker/runtime/rows/overlays.ts';
import { decodeSpans, encodeSpans } from '../../broker/runtime/shard/applied-spans.ts';
import {
  decodeFrames,
  decodePoll,
  decodeSubmit,
  encodeFrames,
  encodePoll,
  encodeSubmit,
} from '../../gateways/live/sessions/forwarding-records.ts';
import { FramedLink, type FrameTransport } from '../../cluster/links/framed-link.ts';
import { decodeBlock, encodeBlock } from '../../storage-engine/block.ts';
import { decodeSparse, encodeSparse } from '../../storage-engine/sparse.ts';
import { getFrameBody, FrameWriter, readRecords } from '../../storage-engine/wal/frame.ts';
import { findFrameAfter, isFrameAt } from '../../storage-engine/wal/encrypted-frame.ts';
import { decodeSegmentHeader, encodeSegmentHeader } from '../../storage-engine/wal/segment.ts';
import type { FuzzRandom } from './fuzz-random.ts';
import type { Decoder } from './fuzz.ts';
import { listFollowedThreads, updateThreadIndex } from '../../broker/conversation/thread-index.ts';
import { decodeThread, encodeThread } from '../../broker/conversation/thread-state.ts';

const [ANN, BOB] = [testId(1), testId(2)];
const ID = new Uint8Array(16).fill(7);
const [INDEX, TERM] = [9 as Index, 2 as Term];
const MEMBERS = [1, 2, 3] as ReplicaId[];
const CONFIGURATION = { voters: MEMBERS, outgoing: [], learners: [] };
const AT = { index: INDEX, term: TERM, configuration: CONFIGURATION };
const ENVELOPE = { from: 1 as ReplicaId, to: 2 as ReplicaId, term: TERM };
const CLAIM = { connectionId: 'con_1', format: 'json', token: 'eyJ' } as const;
const BODY = Buffer.from('a body of some bytes');

const THREAD = {
  changeSequence: 3,
  replies: [{ sequence: 3, timeMs: 5, slot: 0, isSilent: false }],
  members: new Map([[0, { user: new Uint8Array(16), follow: 1, readThrough: 0 }]]),
};
const SEND = encodeSend({
  ...{ flags: 0, bodyKind: BODY_KIND.message, clientSeq: 2, after: 1, target: 0, timeMs: 5 },
  ...{ key: ID, caller: ANN, device: ID, outbox: ID, clientMessageId: ID, peer: BOB },
  ...{ payloadHash: new Uint8Array(16), mentions: BOB, body: BODY },
});
const HEAD = { timeMs: 5, key: ID, caller: ANN };
const COMMANDS: readonly Uint8Array[] = [
  SEND,
  encodeCommand({ ...HEAD, kind: COMMAND_KIND.mark, deliveredThrough: 3, readThrough: 2 }),
  encodeCommand({ ...HEAD, kind: COMMAND_KIND.addMembers, role: 0, users: [ANN, BOB] }),
  encodeCommand({ ...HEAD, kind: COMMAND_KIND.updateConversation, ifVersion: 1, name: 'new' }),
  encodeCommand({ ...HEAD, kind: COMMAND_KIND.setMyState, pinned: true, muteUntilMs: 9 }),
  encodeCommand({
    ...HEAD,
    kind: COMMAND_KIND.upsertGroup,
    applicationKey: 'k',
    custom: '{}',
    settings: { slowModeMs: 1 },
    members: [BOB],
    extension: { type: 't', lock: 1 },
  }),
  encodeCommand({ ...HEAD, kind: COMMAND_KIND.createDirect, users: [BOB, BOB] }),
  encodeCommand({ ...HEAD, kind: COMMAND_KIND.setLifecycle, state: 'deleted' }),
  encodeCommand({
    ...HEAD,
    kind: COMMAND_KIND.manageMembers,
    change: 'role',
    role: 1,
    users: [BOB],
  }),
  encodeCommand({ ...HEAD, kind: COMMAND_KIND.restrictUser, user: BOB, mutedUntilMs: 9 }),
  encodeCommand({ ...HEAD, kind: COMMAND_KIND.consumed, consumer: 'c', cursors: [1, 2] }),
];
const ROW = encodeRow({
  ...{ bodyKind: BODY_KIND.message, flags: 0, sequence: 1, timeMs: 5, ordinal: 1, clientSeq: 1 },
  ...{ mentionAllOrdinal: 0, target: 0, sender: ANN, device: ID, outbox: ID, clientMessageId: ID },
  ...{ payloadHash: new Uint8Array(16), mentions: BOB, body: BODY },
});
const ENTRY = { term: TERM, index: INDEX, kind: 'command', payload: SEND } as const;
const MESSAGES: readonly Uint8Array[] = [
  {
    ...ENVELOPE,
    kind: 'append',
    previousIndex: INDEX,
    previousTerm: TERM,
    commit: INDEX,
    entries: [ENTRY],
  } as const,
  { ...ENVELOPE, kind: 'vote', lastIndex: INDEX, lastTerm: TERM, isTransfer: true } as const,
  { ...ENVELOPE, kind: 'snapshot', snapshot: AT } as const,
  { ...ENVELOPE, kind: 'heartbeat', commit: INDEX, round: 4 } as const,
].map((message) => encodeMessage(message));

function sampleHeader(): Uint8Array {
  const shard = new Shard();
  const { id } = shard.createGroup(ANN, [BOB]);
  shard.send({ to: id, from: BOB, outbox: ID, clientSeq: 1 });
  return shard.flush()[0]?.value ?? EMPTY;
}

function sampleJournal(): Uint8Array {
  const out = new ByteWriter(256);
  encodeSpan(out, { firstIndex: 1, lastIndex: 9, timeMs: 5 });
  out.u32(0);
  encodeMemberships(out, [{ conversation: ID, user: ANN, joined: true, sequence: 1, index: 2 }]);
  return out.finish();
}

function sampleReceipts(): Uint8Array {
  const out = new ByteWriter(64);
  const items = [{ sequence: 1, of: 2, queued: 0, delivered: 1, read: 1 }];
  encodeReceipts({ is: 'counts', items }, out);
  return out.finish();
}

function sampleWalFrame(): Uint8Array {
  const writer = new FrameWriter(1024);
  for (const command of COMMANDS) writer.add(1, 3, { term: 1, index: 2 }, command);
  return getFrameBody(writer.take());
}

/** Returns a slab with two records, as it is sent between nodes. */
function sampleSlab(): Uint8Array {
  let shipped = EMPTY;
  const writer = new SlabWriter(
    ({ bytes, used }) => (shipped = bytes.slice(0, used)),
    () => undefined,
  );
  writer.write({ kind: RECORD.command, shard: 3 }, MESSAGES[0] ?? EMPTY);
  writer.write({ kind: RECORD.command, shard: 4 }, BODY);
  writer.flush();
  return shipped;
}

const ARRIVING = new Slab(new ArrayBuffer(SLAB_BYTES));

/** Delivers a frame to a link as its transport would, and reads what the link emits. */
function deliverFrame(frame: Uint8Array): void {
  const bytes = Math.min(frame.length, SLAB_BYTES);
  const transport: FrameTransport = {
    write: () => undefined,
    end: () => undefined,
    recycle: () => undefined,
    listen: (arrived) => {
      ARRIVING.bytes.fill(0, bytes);
      ARRIVING.bytes.set(frame.subarray(0, bytes));
      arrived(ARRIVING, bytes);
    },
  };
  new FramedLink(transport).listen({
    onSlab: (whole) => forEachRecord(whole, (at) => payloadAt(whole, at).length),
    onWritable: () => undefined,
    closed: () => undefined,
  });
}

type DecoderTable = Readonly<
  Record<string, readonly [samples: readonly Uint8Array[], read: (bytes: Uint8Array) => unknown]>
>;

const READS: DecoderTable = {
  'commands in the log': [COMMANDS, decodeCommand],
  'messages between replicas': [MESSAGES, (bytes) => decodeMessage(bytes)],
  'configurations of shards': [[encodeConfiguration(CONFIGURATION)], decodeConfiguration],
  'frames between nodes': [[sampleSlab()], deliverFrame],
  'errors on links': [
    [encodeError(new ParleyError('BAD_ID', 'no', { field: 'to', n: 1 }))],
    decodeError,
  ],
  'receipts on links': [[sampleReceipts()], (bytes) => decodeReceipts(new ByteReader(bytes))],
  'account events': [
    [encodeAccountEvent({ is: 'session-revoked', session: ID })],
    decodeAccountEvent,
  ],
  'requests passed on between gateways': [
    [
      encodePoll(CLAIM, { after: 3, waitMs: 5 }),
      encodeSubmit(CLAIM, [{ id: 1, ping: {} }]),
      encodeSubmit({ ...CLAIM, format: 'proto' }, [BODY, BODY]),
      encodeFrames({ frames: [BODY], last: 4 }),
    ],
    combineDecoders(decodePoll, decodeSubmit, decodeFrames),
  ],
  'state of a shard on its way': [[encodeEntries([{ key: ID, value: BODY }])], decodeEntries],
  'frames of the write-ahead log': [
    [sampleWalFrame()],
    (bytes) => [...readRecords(toAligned(bytes))],
  ],
  'heads of log segments': [
    [
      encodeSegmentHeader({
        id: 1,
        keyNumber: 1,
        createdMs: 5,
        previousEndOffset: 0,
        previousFrames: 0,
      }),
    ],
    (bytes) => {
      decodeSegmentHeader(bytes);
      return isFrameAt(bytes, 0, 1) ? 0 : findFrameAfter(bytes, 0, 1);
    },
  ],
  'blocks of rows': [[encodeBlock(1, [ROW, ROW])], (bytes) => decodeBlock(bytes).allRows()],
  rows: [[ROW], (bytes) => [new RowView(bytes)].map(({ body, mentions }) => [body, mentions])],
  'values without zeros': [[encodeSparse(ROW), encodeSparse(new Uint8Array(5000))], decodeSparse],
  'stored conversations': [
    [sampleHeader()],
    (bytes) => [readStoredHeader(bytes), listSeparateSenders(bytes)],
  ],
  'changes of rows': [
    [encodeOverlay({ ...NO_OVERLAY, editCount: 2, editSequences: [2, 3], body: BODY })],
    decodeOverlay,
  ],
  threads: [[encodeThread(THREAD)], decodeThread],
  'thread indexes': [
    [
      updateThreadIndex(
        new Uint8Array(0),
        { root: 2, state: THREAD },
        { firstKept: 0, keepsUnread: true },
      ).index,
    ],
    (bytes) => listFollowedThreads(bytes, 0),
  ],
  'stored changes of rows': [
    [encodeStoredOverlay({ changeSequence: 4, value: BODY })],
    decodeStoredOverlay,
  ],
  'settings of shards': [
    [encodeShardSettings({ ...DEFAULT_SETTINGS, hashKey: new Uint8Array(32) })],
    decodeShardSettings,
  ],
  journals: [[sampleJournal()], decodeJournal],
  'what is stored of a shard': [
    [
      encodeApplied({ at: AT, stampMs: 5 }),
      encodeCouriers(Float64Array.of(1, 2)),
      encodeReplaced({ index: 1, members: MEMBERS }),
      encodeSpans([{ end: 3, checksum: 1 }]),
    ],
    combineDecoders(decodeApplied, decodeCouriers, decodeReplaced, decodeSpans),
  ],
};

/** Runs every decoder on the bytes, even after one has rejected them. */
function combineDecoders(
  ...reads: readonly ((bytes: Uint8Array) => unknown)[]
): (bytes: Uint8Array) => void {
  return (bytes) => {
    for (const read of reads)
      try {
        read(bytes);
      } catch (error) {
        if (!isCleanRejection(error)) throw error;
      }
  };
}

/** Log frames are aligned to 8 bytes. */
function toAligned(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(Uint8Array.from(bytes).buffer);
}

/** A failed allocation or a stack overflow is not a valid rejection. */
function isCleanRejection(error: unknown): boolean {
  return error instanceof Error && !/allocation|array length|call stack/i.test(error.message);
}

export const INTERNAL_DECODERS: readonly Decoder[] = Object.entries(READS).map(
  ([name, [samples, read]]) => ({
    name,
    read: (random: FuzzRandom) => read(random.mutate(random.pick(samples))),
    isRejection: isCleanRejection,
  }),
);
