import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { encodeStunRequest, readStunResponse } from './stun-message.ts';

const BYTES = fc.uint8Array({ maxLength: 40 }).map((bytes) => Buffer.from(bytes));

describe('STUN messages', () => {
  it('reads the attributes only of a complete message from the same transaction', async () => {
    await fc.assert(
      fc.property(fc.array(fc.tuple(fc.nat(65_535), BYTES)), fc.nat(), (attributes, cut) => {
        const message = encodeStunRequest(3, attributes);
        assert.deepEqual(readStunResponse(message, message), new Map(attributes));
        assert.equal(
          readStunResponse(message.subarray(0, cut % message.length), message),
          undefined,
        );
        assert.equal(readStunResponse(message, encodeStunRequest(3, [])), undefined);
      }),
    );
  });

  it('does not throw on an arbitrary body', async () => {
    const request = encodeStunRequest(3, []);
    await fc.assert(
      fc.property(BYTES, fc.nat(48), (body, length) => {
        const response = Buffer.concat([request, body]);
        response.writeUInt16BE(length, 2);
        assert.doesNotThrow(() => readStunResponse(response, request));
      }),
    );
  });
});
