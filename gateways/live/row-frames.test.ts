import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { encodeId, newRawId } from '../../core/ids.ts';
import { BODY_KIND, encodeRow, ROW_FLAG, RowView, type BodyKind } from '../../core/row.ts';
import { getCodec } from '../../proto/codec.ts';
import { ContentSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import type { JsonObject } from '../../proto/json-value.ts';
import { RowFrames } from './row-frames.ts';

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
});
