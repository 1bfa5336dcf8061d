import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import * as fc from 'fast-check';
import { hex } from '../../core/bytes.ts';
import { InvariantViolation } from '../../core/invariant.ts';
import { seededRandom } from '../../core/testing/seeded-random.ts';
import { RECORD_KIND } from '../contract.ts';
import { TEST_KEYS, testDataKey } from '../testing.ts';
import { FRAME_CAPACITY_MIN, FrameWriter, getFrameBody, readRecords } from './frame.ts';
import {
  FRAME_KIND,
  FrameEncryptor,
  isFrameAt,
  decryptFrame,
  findFrameAfter,
} from './encrypted-frame.ts';
import {
  decodeSegmentHeader,
  encodeSegmentHeader,
  parseSegmentIds,
  segmentPath,
} from './segment.ts';

const sequentialBytes = (count: number): Uint8Array =>
  Uint8Array.from({ length: count }, (_, i) => i);

function encryptFrame(
  sealer: FrameEncryptor,
  number: number,
  offset: number,
  body: Uint8Array,
): Uint8Array {
  const place = { kind: FRAME_KIND.data, segment: 7, number, syncedOffset: offset };
  return Uint8Array.from(Buffer.concat(sealer.encrypt(place, body)));
}

describe('frame buffers', () => {
  it('match the golden bytes', () => {
    const writer = new FrameWriter(64);
    writer.add(RECORD_KIND.entry, 258, { term: 3, index: 2 ** 33 + 5 }, sequentialBytes(3));
    writer.add(RECORD_KIND.hardState, 1, { term: 4, index: 6 }, sequentialBytes(0));
    assert.equal(
      hex(getFrameBody(writer.take())),
      '4000000002000000' + // bytes used, records
        '0300000001010201' + // payload bytes, version, kind, shard
        '0500000002000000' + // index
        '0300000000000000' + // term
        '0001020000000000' + // payload, padded
        '0000000001020100' +
        '0600000000000000' +
        '0400000000000000',
    );
  });

  it('return every record in order and aligned, however they grew', async () => {
    const record = fc.record(
      {
        kind: fc.constantFrom(...Object.values(RECORD_KIND)),
        shard: fc.nat(65_535),
        index: fc.maxSafeNat(),
        term: fc.maxSafeNat(),
        payload: fc.uint8Array({ maxLength: 300 }),
      },
      { noNullPrototype: true },
    );
    await fc.assert(
      fc.property(fc.array(record, { minLength: 1, maxLength: 40 }), (records) => {
        const writer = new FrameWriter(64);
        for (const { kind, shard, index, term, payload } of records)
          writer.add(kind, shard, { term, index }, payload);
        assert.equal(writer.records, records.length);
        const found = [...readRecords(getFrameBody(writer.take()))];
        assert.ok(found.every(({ payload }) => payload.byteOffset % 8 === 0));
        assert.deepEqual(found, records);
      }),
    );
  });

  it('write a reserved payload in place', () => {
    const writer = new FrameWriter(64);
    const at = writer.reserve(RECORD_KIND.entry, 1, { term: 1, index: 1 }, 100);
    writer.view(at, 100).fill(7);
    const [record] = readRecords(getFrameBody(writer.take()));
    assert.ok(record?.payload.length === 100 && record.payload.every((byte) => byte === 7));
  });

  it('expose nothing of the previous frame when recycled', () => {
    const writer = new FrameWriter();
    writer.add(RECORD_KIND.entry, 1, { term: 1, index: 1 }, new Uint8Array(64).fill(255));
    const used = writer.take();
    assert.equal(used.byteLength, FRAME_CAPACITY_MIN);
    writer.recycle(used);
    writer.add(RECORD_KIND.entry, 1, { term: 1, index: 1 }, sequentialBytes(1));
    writer.take();
    writer.add(RECORD_KIND.entry, 1, { term: 1, index: 1 }, sequentialBytes(1));
    const again = writer.take();
    assert.equal(again, used);
    assert.equal(hex(getFrameBody(again)).slice(-16), '0000000000000000');
  });

  it('fail an invariant on an empty frame, a truncated frame or an unknown kind', () => {
    assert.throws(() => new FrameWriter().take(), InvariantViolation);
    const writer = new FrameWriter(64);
    writer.add(RECORD_KIND.entry, 1, { term: 1, index: 1 }, sequentialBytes(20));
    const body = getFrameBody(writer.take()).slice();
    assert.throws(() => [...readRecords(body.subarray(0, body.length - 8))], InvariantViolation);
    for (const [at, value] of [
      [8, 60],
      [12, 9],
      [13, 7],
      [4, 2],
      [22, 255],
    ] as const) {
      const wrong = body.slice();
      wrong[at] = value;
      assert.throws(() => [...readRecords(wrong)], InvariantViolation, `byte ${at}`);
    }
  });
});

describe('encrypted frames', () => {
  const key = testDataKey('wal', 1);
  const body = sequentialBytes(24);

  it('match the golden bytes', () => {
    const fixed = { purpose: 'wal', number: 9, secret: sequentialBytes(32) } as const;
    assert.equal(
      hex(encryptFrame(new FrameEncryptor(fixed), 3, 4096, body)),
      '5057463101010000' + // magic, version, kind
        '18000000' +
        '160e0128' + // crc32
        '0700000000000000' + // segment
        '0300000000000000' + // frame number
        '0010000000000000' + // synced offset
        '0000000000000000' + // nonce counter
        '952fa9e16d78d8434a63dfb895cda80d' + // tag
        '2e5b44309e1a00ce5659d6db6e082614b6f73c984449dd81',
    );
  });

  it('decrypt only at their own position', () => {
    const bytes = encryptFrame(new FrameEncryptor(key), 3, 0, body);
    const opened = decryptFrame(bytes, 0, { segment: 7, number: 3, key });
    assert.deepEqual(Uint8Array.from(opened?.body ?? []), body);
    assert.equal(opened?.end, bytes.length);
    assert.equal(decryptFrame(bytes, 0, { segment: 8, number: 3, key }), undefined);
    assert.equal(decryptFrame(bytes, 0, { segment: 7, number: 4, key }), undefined);
    const other = TEST_KEYS.find('wal', 2) ?? key;
    assert.equal(decryptFrame(bytes, 0, { segment: 7, number: 3, key: other }), undefined);
  });

  it('detect every flipped bit and every truncation', () => {
    const bytes = encryptFrame(new FrameEncryptor(key), 0, 0, body);
    for (let at = 0; at < bytes.length; at++) {
      for (let bit = 0; bit < 8; bit++) {
        const wrong = bytes.slice();
        wrong[at] = (wrong[at] ?? 0) ^ (1 << bit);
        assert.equal(
          decryptFrame(wrong, 0, { segment: 7, number: 0, key }),
          undefined,
          `byte ${at}`,
        );
      }
    }
    for (let end = 0; end < bytes.length; end++)
      assert.equal(isFrameAt(bytes.subarray(0, end), 0, 7), false);
  });

  it('are found intact after arbitrary garbage', () => {
    const sealer = new FrameEncryptor(key);
    const frame = encryptFrame(sealer, 5, 0, body);
    const noise = seededRandom(2).bytes(800);
    const bytes = Uint8Array.from(Buffer.concat([noise, frame, noise]));
    assert.equal(findFrameAfter(bytes, 0, 7), 800);
    assert.equal(findFrameAfter(bytes, 800, 7), -1);
    assert.equal(findFrameAfter(bytes, 0, 6), -1);
  });

  it('do not reuse nonces, so the same body gives different ciphertexts', () => {
    const sealer = new FrameEncryptor(key);
    const a = encryptFrame(sealer, 0, 0, body);
    const b = encryptFrame(sealer, 0, 0, body);
    assert.notEqual(hex(a.subarray(40, 48)), hex(b.subarray(40, 48)));
    assert.notEqual(hex(a.subarray(64)), hex(b.subarray(64)));
  });
});

describe('segment headers', () => {
  const head = {
    id: 258,
    keyNumber: 3,
    createdMs: 1_700_000_000_000,
    previousEndOffset: 65_536,
    previousFrames: 12,
  };

  it('match the golden bytes and round-trip', () => {
    const bytes = encodeSegmentHeader(head);
    assert.equal(
      hex(bytes),
      '5057533101000000' + // magic, version
        '0201000000000000' + // id
        '0300000000000000' + // data key
        '0068e5cf8b010000' + // created
        '0000010000000000' + // end of the previous segment
        '0c00000000000000' + // frame count of the previous segment
        '000000000000000000000000' +
        '5f13fab0',
    );
    assert.deepEqual(decodeSegmentHeader(bytes), head);
  });

  it('detect every flipped bit', () => {
    const bytes = encodeSegmentHeader(head);
    for (let at = 0; at < bytes.length; at++) {
      const wrong = bytes.slice();
      wrong[at] = (wrong[at] ?? 0) ^ 1;
      assert.equal(decodeSegmentHeader(wrong), undefined, `byte ${at}`);
    }
    assert.equal(decodeSegmentHeader(bytes.subarray(1)), undefined);
  });

  it('use file names that sort like ids, and ignore other files', () => {
    assert.equal(segmentPath(12), 'wal/000000000012.wal');
    const names = ['spare', '000000000010.wal', '000000000009.wal', 'x.wal', 'fresh.tmp'];
    assert.deepEqual(parseSegmentIds(names), [9, 10]);
  });
});
