import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { describe, it } from 'mocha';
import { ClientError } from './errors.ts';
import { decodeId, directConversationId, encodeId, groupConversationId, isId } from './ids.ts';
import { newUuid } from './uuid.ts';
import { ANA, BO } from '../../test/client-fixture.ts';

function deriveExpectedId(label: string, ...parts: Uint8Array[]): string {
  const hash = createHash('sha256').update(label);
  for (const part of parts) hash.update(part);
  const raw = Uint8Array.from(hash.digest().subarray(0, 16));
  raw[6] = ((raw[6] ?? 0) & 15) | 0x80;
  raw[8] = ((raw[8] ?? 0) & 63) | 0x80;
  return encodeId('cnv', raw);
}

describe('ids', () => {
  it('converts losslessly between text and bytes, and rejects anything else', () => {
    const raw = Uint8Array.from({ length: 16 }, (_, i) => i * 16 + 7);
    const text = encodeId('usr', raw);
    assert.match(text, /^usr_[0-7][0-9a-hjkmnp-tv-z]{25}$/);
    assert.deepEqual(decodeId('usr', text), raw);
    assert.equal(isId('dev', text), false);
    assert.equal(isId('usr', `${text}0`), false);
    assert.equal(isId('usr', text.replace(/.$/, 'u')), false);
    assert.equal(isId('usr', `usr_8${text.slice(5)}`), false);
  });

  it('derives the same direct conversation ID from both users, whichever computes it', () => {
    const low = decodeId('usr', ANA) as Uint8Array;
    const high = decodeId('usr', BO) as Uint8Array;
    assert.equal(directConversationId(ANA, BO), deriveExpectedId('parley.direct.v1\0', low, high));
    assert.equal(directConversationId(BO, ANA), directConversationId(ANA, BO));
    assert.notEqual(directConversationId(ANA, ANA), directConversationId(ANA, BO));
  });

  it('derives a group’s ID from its creator and the request', () => {
    const requestId = '00112233-4455-4677-8899-aabbccddeeff';
    const uuid = Uint8Array.from(Buffer.from(requestId.replaceAll('-', ''), 'hex'));
    const creator = decodeId('usr', ANA) as Uint8Array;
    assert.equal(
      groupConversationId(ANA, requestId),
      deriveExpectedId('parley.group.v1\0', creator, uuid),
    );
  });

  it('derives no ID from a malformed user ID', () => {
    assert.throws(
      () => directConversationId('usr_x', ANA),
      (error) => error instanceof ClientError && error.reason === 'BAD_ID',
    );
  });

  it('generates version 7 UUIDs, which are random except for their timestamp', () => {
    const randomBytes = (count: number): Uint8Array => new Uint8Array(count).fill(0xff);
    const uuid = newUuid({ randomBytes, nowMs: () => 0x0123456789ab });
    assert.equal(uuid, '01234567-89ab-7fff-bfff-ffffffffffff');
  });
});
