import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { describe, it } from 'mocha';
import { TEST_SEED } from '../../core/testing/test-seed.ts';
import { formatS3Url, parseS3Access } from './s3-access.ts';

describe('the URL of a bucket', () => {
  it('keeps any keys and session token', () => {
    for (let i = 0; i < 200; i++) {
      const bytes = createHash('sha256').update(`${TEST_SEED} ${i}`).digest();
      const access = {
        ...{ endpoint: 'https://s3.example.org:9000', region: 'eu-west-1', usesChain: false },
        accessKeyId: bytes.toString('latin1', 0, 8),
        secretAccessKey: bytes.toString('latin1'),
        sessionToken: bytes.toString('base64', 0, i % 33),
      };
      assert.deepEqual(parseS3Access(new URL(formatS3Url(access, 'files'))), access);
    }
  });

  it('accepts a session token that was pasted without encoding', () => {
    assert.equal(
      parseS3Access(new URL('https://k:s@host/b?session=a+b/c=')).sessionToken,
      'a+b/c=',
    );
  });
});
