import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { utf8 } from '../../core/bytes.ts';
import { createRecordCipher } from './record-cipher.ts';

const SECRET = new Uint8Array(32).fill(1);
const CLUSTER = new Uint8Array(16).fill(2);
const PLAINTEXT = utf8('hello');

describe('record encryption', () => {
  it('can be decrypted by another process and never produces the same output twice', () => {
    const one = createRecordCipher(SECRET, CLUSTER);
    const sealed = [one, one, createRecordCipher(SECRET, CLUSTER)].map(({ seal }) =>
      seal(3, PLAINTEXT),
    );
    const texts = sealed.map((bytes) => Buffer.from(bytes.subarray(29)).toString('hex'));
    assert.equal(new Set(texts).size, 3);
    for (const bytes of sealed)
      assert.deepEqual(createRecordCipher(SECRET, CLUSTER).open(3, bytes), PLAINTEXT);
  });

  it('fails to decrypt with another key, cluster or shard, or with any byte changed or missing', () => {
    const { seal, open } = createRecordCipher(SECRET, CLUSTER);
    const sealed = seal(3, PLAINTEXT);
    assert.equal(createRecordCipher(new Uint8Array(32), CLUSTER).open(3, sealed), undefined);
    assert.equal(createRecordCipher(SECRET, new Uint8Array(16)).open(3, sealed), undefined);
    assert.equal(open(4, sealed), undefined);
    for (let at = 0; at < sealed.length; at++) {
      assert.equal(open(3, Uint8Array.from(sealed).with(at, (sealed[at] ?? 0) ^ 1)), undefined);
      assert.equal(open(3, sealed.subarray(0, at)), undefined);
    }
  });

  it('decrypts records from the first version', () => {
    const sealed = Buffer.from(
      '0104a89a99a5492b58dda0765cd97de0a9000000000000000000000000adb7b41ec6930cf5f37e9ed91c75db5a776eda4094',
      'hex',
    );
    assert.deepEqual(createRecordCipher(SECRET, CLUSTER).open(3, sealed), PLAINTEXT);
  });
});
