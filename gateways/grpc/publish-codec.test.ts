import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { deriveSeed } from '../../core/testing/test-seed.ts';
import { getCodec } from '../../proto/codec.ts';
import {
  PublishRequestSchema,
  PublishResponseSchema,
} from '../../proto/gen/parley/broker/v1/broker_pb.ts';
import { decodeTextPublish } from '../../api/codecs/text-send.ts';
import { PUBLISH_CODEC } from './publish-codec.ts';

describe('the fast paths of Publish', () => {
  it('decode text sends like the codec, including every changed or truncated request that they accept', async () => {
    const codec = getCodec(PublishRequestSchema);
    const body = fc.string().map((text) => ({ message: { text: { body: `é${text}` } } }));
    const send = fc.record({ to: fc.string(), clientMessageId: fc.uuid(), body });
    await fc.assert(
      fc.property(fc.record({ as: fc.string(), send }), fc.nat(255), (request, value) => {
        const bytes = Buffer.from(codec.encode(request));
        assert.deepEqual(decodeTextPublish(bytes), codec.decode(bytes));
        for (const at of bytes.keys())
          for (const changed of [
            Buffer.from(bytes).fill(value, at, at + 1),
            bytes.subarray(0, at),
          ]) {
            const decoded = decodeTextPublish(changed);
            if (decoded !== undefined) assert.deepEqual(decoded, codec.decode(changed));
          }
      }),
      { seed: deriveSeed(1) },
    );
  });

  it('encode commits like the codec', async () => {
    const commits = fc.record({
      conversationId: fc.uuid(),
      sequence: fc.maxSafeNat(),
      messageId: fc.uuid(),
      timeMs: fc.maxSafeNat(),
      queued: fc.nat(),
      replayed: fc.boolean(),
    });
    await fc.assert(
      fc.property(commits, (commit) => {
        const expected = Buffer.from(getCodec(PublishResponseSchema).encode({ commit }));
        assert.deepEqual(PUBLISH_CODEC.responseSerialize({ commit }), expected);
      }),
      { seed: deriveSeed(2) },
    );
  });
});
