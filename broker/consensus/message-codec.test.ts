import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { Index, ReplicaId, Term } from '../../core/ids.ts';
import { getAppendSize, decodeMessage, encodeMessage, writeAppend } from './message-codec.ts';
import type { Message } from './message.ts';

const envelope = { from: 1 as ReplicaId, to: (2 ** 40) as ReplicaId, term: 7 as Term };
const index = 9 as Index;
const term = 6 as Term;
const configuration = {
  voters: [1, 2, 3] as ReplicaId[],
  outgoing: [] as ReplicaId[],
  learners: [2 ** 50] as ReplicaId[],
};

const EVERY_KIND: readonly Message[] = [
  { kind: 'pre-vote', ...envelope, lastIndex: index, lastTerm: term },
  { kind: 'pre-vote-reply', ...envelope, isGranted: true },
  { kind: 'vote', ...envelope, lastIndex: index, lastTerm: term, isTransfer: true },
  { kind: 'vote-reply', ...envelope, isGranted: false },
  {
    kind: 'append',
    ...envelope,
    previousIndex: index,
    previousTerm: term,
    commit: 2 as Index,
    entries: [
      { term, index: 10 as Index, kind: 'claim', payload: new Uint8Array([0xc1]) },
      { term, index: 11 as Index, kind: 'command', payload: new Uint8Array(3000).fill(5) },
      { term, index: 12 as Index, kind: 'config', payload: new Uint8Array(0) },
    ],
  },
  { kind: 'append-reply', ...envelope, index },
  { kind: 'append-rejection', ...envelope, rejectedIndex: index, hintIndex: index, hintTerm: term },
  { kind: 'heartbeat', ...envelope, commit: index, round: 4 },
  { kind: 'heartbeat-reply', ...envelope, round: 4 },
  { kind: 'snapshot', ...envelope, snapshot: { index, term, configuration } },
  { kind: 'timeout-now', ...envelope },
  { kind: 'stale-term', ...envelope },
];

/**
 * The bytes sent by the first multi-node release. Each pair holds the version, kind and flag, and then the bytes that
 * follow the envelope.
 */
const FIRST_BYTES: readonly (readonly [string, string])[] = [
  ['010000', '09000000000000000600000000000000'],
  ['010101', ''],
  ['010201', '09000000000000000600000000000000'],
  ['010300', ''],
  [
    '010400',
    '0900000000000000060000000000000002000000000000000200000006000000000000000a000000000000000101000000c106000000000000000c000000000000000200000000',
  ],
  ['010500', '0900000000000000'],
  ['010600', '090000000000000009000000000000000600000000000000'],
  ['010700', '09000000000000000400000000000000'],
  ['010800', '0400000000000000'],
  [
    '010900',
    '090000000000000006000000000000000300010000000000000002000000000000000300000000000000000001000000000000000400',
  ],
  ['010a00', ''],
  ['010b00', ''],
];

describe('messages between replicas', () => {
  it('round-trip for every kind', () => {
    for (const message of EVERY_KIND)
      assert.deepEqual(decodeMessage(encodeMessage(message)), message, message.kind);
  });

  it('encode an append at its reported length, identically at any position', () => {
    for (const message of EVERY_KIND) {
      if (message.kind !== 'append') continue;
      const place = new Uint8Array(getAppendSize(message));
      writeAppend(message, place);
      assert.deepEqual(place, encodeMessage(message));
    }
  });

  it('keep their entries valid after the source buffer is reused', () => {
    const [append] = EVERY_KIND.filter(({ kind }) => kind === 'append');
    const bytes = encodeMessage(append as Message);
    const decoded = decodeMessage(bytes);
    bytes.fill(0);
    assert.deepEqual(decoded, append);
  });

  it('reject truncated, oversized and foreign bytes with a coded error and no partial read', () => {
    for (const message of EVERY_KIND) {
      const bytes = encodeMessage(message);
      const refused = (bad: Uint8Array): void =>
        assert.throws(() => decodeMessage(bad), { reason: 'MALFORMED' });
      for (let cut = 0; cut < bytes.length; cut += 7) refused(bytes.subarray(0, cut));
      refused(Uint8Array.from([...bytes, 0]));
      refused(Uint8Array.from(bytes, (byte, i) => (i === 0 ? 2 : byte)));
      refused(Uint8Array.from(bytes, (byte, i) => (i === 1 ? 99 : byte)));
    }
  });

  it('keep the byte format of the first version, so old and new nodes interoperate', () => {
    const ids = '0100000000000000' + '0000000000010000' + '0700000000000000';
    for (const [place, message] of EVERY_KIND.entries()) {
      const expected: Message =
        message.kind === 'append'
          ? { ...message, entries: message.entries.filter(({ kind }) => kind !== 'command') }
          : message;
      const [head = '', body = ''] = FIRST_BYTES[place] ?? [];
      const hex = `${head}${ids}${body}`;
      assert.equal(Buffer.from(encodeMessage(expected)).toString('hex'), hex, message.kind);
      assert.deepEqual(decodeMessage(Uint8Array.from(Buffer.from(hex, 'hex'))), expected);
    }
  });
});
