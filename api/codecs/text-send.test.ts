import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { deriveSeed } from '../../core/testing/test-seed.ts';
import { getCodec } from '../../proto/codec.ts';
import { ClientFrameSchema } from '../../proto/gen/parley/client/v1/session_pb.ts';
import { decodeSingleReceipt, decodeTextSend } from './text-send.ts';

const codec = getCodec(ClientFrameSchema);
const number = fc.nat(2 ** 31 - 1);
const text = fc
  .string({ unit: 'grapheme', maxLength: 60 })
  .filter((one) => !one.includes('\ufffd'));
const frames = fc
  .record({
    id: number,
    send: fc.record({
      to: text,
      outboxId: fc.string(),
      clientSeq: number,
      after: number,
      clientMessageId: fc.uuid(),
      body: text.map((body) => ({ message: { text: { body } } })),
    }),
  })
  .map((frame) => Buffer.from(codec.encode(frame)));

describe('decodeTextSend', () => {
  it('decodes plain text sends exactly like the codec', async () => {
    await fc.assert(
      fc.property(frames, (bytes) => assert.deepEqual(decodeTextSend(bytes), codec.decode(bytes))),
      { seed: deriveSeed(1), numRuns: 300 },
    );
  });

  it('agrees with the codec on every changed or truncated frame that it accepts', async () => {
    const outcomes = new Set();
    await fc.assert(
      fc.property(frames, fc.nat(255), (bytes, value) => {
        for (const at of bytes.keys())
          for (const changed of [
            Buffer.from(bytes).fill(value, at, at + 1),
            bytes.subarray(0, at),
          ]) {
            const frame = decodeTextSend(changed);
            outcomes.add(frame === undefined);
            if (frame !== undefined) assert.deepEqual(frame, codec.decode(changed));
          }
      }),
      { seed: deriveSeed(2), numRuns: 100 },
    );
    assert.equal(outcomes.size, 2);
  });

  it('leaves other content and large numbers to the codec', () => {
    const message = { text: { body: 'hi' } };
    for (const send of [
      { body: { message: { ...message, silent: true } } },
      { body: { message }, clientSeq: 2 ** 40 },
      { body: { message }, after: -1 },
    ])
      assert.equal(decodeTextSend(Buffer.from(codec.encode({ id: 1, send }))), undefined);
  });
});

describe('decodeSingleReceipt', () => {
  const large = fc.integer({ min: 0, max: 2 ** 35 - 1 });
  const mark = fc.record({ conversationId: fc.string(), epoch: large, sequence: large });
  const marks = fc.array(mark, { maxLength: 2 });
  const receipts = fc.record({ delivered: marks, read: marks });

  it('accepts receipts with one marker, and agrees with the codec on every changed or truncated frame', async () => {
    await fc.assert(
      fc.property(receipts, fc.nat(255), (receipt, value) => {
        const bytes = Buffer.from(codec.encode({ receipt }));
        const isSingle = receipt.delivered.length + receipt.read.length === 1;
        assert.deepEqual(decodeSingleReceipt(bytes), isSingle ? codec.decode(bytes) : undefined);
        for (const at of bytes.keys())
          for (const changed of [
            Buffer.from(bytes).fill(value, at, at + 1),
            bytes.subarray(0, at),
          ]) {
            const frame = decodeSingleReceipt(changed);
            if (frame !== undefined) assert.deepEqual(frame, codec.decode(changed));
          }
      }),
      { seed: deriveSeed(3), numRuns: 300 },
    );
  });
});
