import assert from 'node:assert/strict';
import { create, fromBinary, toBinary, type JsonObject } from '@bufbuild/protobuf';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { getCodec } from './codec.ts';
import { DecodeError } from './decode-error.ts';
import { UserSchema } from './gen/parley/v1/types_pb.ts';

const users = getCodec(UserSchema);
const RUNS = { numRuns: 200 };

/** Leaves out what protobuf-es does not preserve: a `__proto__` key and a leading byte order mark. */
const objects = fc
  .dictionary(fc.string(), fc.jsonValue({ maxDepth: 4, stringUnit: 'binary' }), { maxKeys: 4 })
  .map((object) => JSON.stringify(object))
  .filter((text) => !/__proto__|\ufeff/.test(text))
  .map((text) => JSON.parse(text) as JsonObject);

function nest(depth: number): JsonObject {
  return depth === 1 ? {} : { a: nest(depth - 1) };
}

describe('google.protobuf.Struct', () => {
  it('is read and written as protobuf-es does', async () => {
    const property = fc.property(objects, (custom) => {
      const ours = users.encode(users.fromJson({ custom }));
      const theirs = toBinary(UserSchema, create(UserSchema, { custom }));
      assert.deepEqual(users.toJson(users.decode(theirs)), { custom });
      assert.deepEqual(fromBinary(UserSchema, ours).custom, custom);
    });
    await fc.assert(property, RUNS);
  });

  it('decodes corrupted bytes to valid JSON, or rejects them', async () => {
    const property = fc.property(objects, fc.nat(), fc.nat(255), (custom, offset, byte) => {
      const bytes = users.encode({ custom });
      bytes[offset % bytes.length] = byte;
      let decoded;
      try {
        decoded = users.decode(bytes).custom;
      } catch (error) {
        assert.ok(error instanceof DecodeError);
        return;
      }
      assert.deepEqual(
        users.decode(users.encode(users.fromJson({ custom: decoded }))).custom,
        decoded,
      );
    });
    await fc.assert(property, RUNS);
  });

  it('keeps __proto__ and snake_case keys as data', () => {
    const text = '{"custom":{"__proto__":{"is_admin":true}}}';
    const bytes = users.encode(users.fromJson(JSON.parse(text)));
    assert.equal(JSON.stringify(users.toJson(bytes)), text);
  });

  it('has the same limits in both encodings', () => {
    assert.deepEqual(
      users.decode(users.encode(users.fromJson({ custom: nest(16) }))).custom,
      nest(16),
    );
    for (const custom of [nest(17), { a: Infinity }]) {
      const expected = { fault: 'bad-field', path: 'custom' };
      assert.throws(() => users.fromJson({ custom }), expected);
      assert.throws(() => users.decode(users.encode({ custom })), expected);
    }
  });
});
