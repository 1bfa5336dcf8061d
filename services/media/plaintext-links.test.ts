import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { MediaRow } from './media-tables.ts';
import { PlaintextLinks } from './plaintext-links.ts';

describe('a plaintext link', () => {
  it('hides its key, and starts a download only until it expires', () => {
    let nowMs = 999;
    const links = new PlaintextLinks({
      files: { read: () => assert.fail('nothing is read') },
      secret: new Uint8Array(32),
      clock: { nowMs: () => nowMs, monotonicMs: () => nowMs },
    });
    const key = Buffer.alloc(41, 7);
    const url = links.createUrl('usr_1', { mediaId: 'med_1' } as MediaRow, key, 1000);
    const [, token = ''] = url.split('token=');
    for (const form of [key, key.toString('base64')])
      assert.ok(!Buffer.from(token, 'base64url').includes(form));
    assert.equal(links.verify('med_1', token, 0).key, key.toString('base64'));
    nowMs++;
    assert.throws(() => links.verify('med_1', token, 0), { reason: 'TOKEN_EXPIRED' });
    assert.equal(links.verify('med_1', token, 1).owner, 'usr_1');
  });
});
