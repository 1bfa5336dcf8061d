import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { encodeId, newRawId } from '../../core/ids.ts';
import { BODY_KIND, encodeRow, ROW_FLAG, RowView, type BodyKind } from '../../core/commands/row.ts';
import { TEST_SEED } from '../../core/testing/test-seed.ts';
import { getCodec } from '../../proto/codec.ts';
import { ContentSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import type { JsonObject } from '../../proto/json-value.ts';
import { RowFrames } from './row-frames.ts';
import { decodeServerFrame, encodeFrame } from './wire.ts';

describe('row frames', () => {
  it('report an imported message in the head of a large group, but not a silent one', () => {
    const [id, none] = [newRawId(2), new Uint8Array(0)];
    const hasMessage = (message: JsonObject): boolean => {
      const codec = getCodec(ContentSchema);
      const body = codec.encode(codec.fromJson({ message }));
      const row = encodeRow({
        ...{ bodyKind: BODY_KIND.message, flags: ROW_FLAG.silent, sequence: 1, timeMs: 1 },
        ...{ ordinal: 0, mentionAllOrdinal: 0, clientSeq: 0, target: 0, mentions: none, body },
        ...{ device: id, sender: id, outbox: id, clientMessageId: id, payloadHash: id },
      });
      const place = { conversation: id, epoch: 1, head: 1, isLargeGroup: true };
      return new RowFrames(new RowView(row), place)
        .getChunk('json', 'head')
        .includes('lastMessage');
    };
    assert.equal(hasMessage({ silent: true, origin: { sender: 'Ana' } }), true);
    assert.equal(hasMessage({ silent: true }), false);
  });

  it('include the sending device, except for end-to-end encrypted rows', () => {
    const [device, id, none] = [newRawId(1), newRawId(2), new Uint8Array(0)];
    const formsWithDevice = (bodyKind: BodyKind): number => {
      const row = encodeRow({
        ...{ bodyKind, flags: ROW_FLAG.countable, sequence: 1, timeMs: 1, ordinal: 1 },
        ...{ mentionAllOrdinal: 0, clientSeq: 0, target: 0, mentions: none, body: none },
        ...{ device, sender: id, outbox: id, clientMessageId: id, payloadHash: id },
      });
      const place = { conversation: id, epoch: 1, head: 1, isLargeGroup: false };
      const frames = new RowFrames(new RowView(row), place);
      return (['json', 'proto'] as const)
        .flatMap((format) => [frames.getChunk(format, 'full'), frames.getChunk(format, 'head')])
        .filter((chunk) => chunk.includes(encodeId('dev', device))).length;
    };
    assert.equal(formsWithDevice(BODY_KIND.message), 4);
    assert.equal(formsWithDevice(BODY_KIND.sealed), 0);
  });

  it('have the codec’s protobuf bytes for the fields of their JSON form', async () => {
    const id = fc.oneof(
      fc.uint8Array({ minLength: 16, maxLength: 16 }),
      fc.constant(new Uint8Array(16)),
    );
    // These are the values at which a varint changes its length.
    const number = fc.tuple(fc.nat(7), fc.nat(1)).map(([bytes, less]) => 128 ** bytes - less);
    const rows = fc.record({
      ...{ sequence: number, timeMs: number, clientSeq: number, target: number },
      ...{ ordinal: number, mentionAllOrdinal: number, flags: fc.nat(255), mentions: id },
      ...{ device: id, sender: id, outbox: id, clientMessageId: id, payloadHash: id },
      bodyKind: fc.constantFrom(BODY_KIND.message, BODY_KIND.sealed),
      body: fc
        .nat(20_000)
        .map((length) =>
          getCodec(ContentSchema).encode({ message: { text: { body: 'x'.repeat(length + 1) } } }),
        ),
    });
    const places = fc.record({
      conversation: id,
      epoch: fc.nat(),
      head: number,
      isLargeGroup: fc.boolean(),
    });
    const property = fc.property(rows, places, (row, place) => {
      const frames = new RowFrames(new RowView(encodeRow(row)), place);
      for (const form of ['full', 'stub'] as const) {
        const frame = decodeServerFrame('json', frames.getChunk('json', form));
        assert.deepEqual(frames.getChunk('proto', form), encodeFrame('proto', frame));
      }
    });
    await fc.assert(property, { seed: TEST_SEED, numRuns: 300 });
  });
});
