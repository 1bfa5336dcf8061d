import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { encodeId } from '../../core/ids.ts';
import { listRenditionRefs } from './file-names.ts';
import type { MediaRow } from './media-tables.ts';

function listNames(fields: object): string[] {
  const row = {
    mediaId: encodeId('med', new Uint8Array(16).fill(1)),
    kind: 'video',
    renditions: [],
    ...fields,
  };
  return listRenditionRefs(row as unknown as MediaRow).map(({ key }) => key.split('-')[0] ?? '');
}

describe('the renditions to remove with a file', () => {
  it('include those that an interrupted attempt did not record', () => {
    assert.deepEqual(listNames({ renditions: [{ name: '360p', sizeBytes: 9 }] }), [
      '360p',
      'original',
      'poster',
      '720p',
    ]);
  });

  it('are none for an encrypted file, which the server never converts', () => {
    assert.deepEqual(listNames({ encrypted: true }), []);
  });
});
