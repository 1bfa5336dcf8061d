import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';
import { describe, it } from 'mocha';
import type { ImportPort } from '../import/import-port.ts';
import { sendImagesInTurn } from './file-transfer.ts';

describe('the files of an import job', () => {
  it('include one image at a time, and continue after a rejected image', async () => {
    const started = new Map<string | undefined, (error: Error) => void>();
    const importFile: ImportPort['importFile'] = ({ mimeType }) =>
      new Promise((_, reject) => started.set(mimeType, reject));
    const port = sendImagesInTurn({ importFile } as ImportPort);
    for (const mimeType of ['image/png', 'image/gif', 'text/plain'])
      port.importFile({ mimeType, data: Uint8Array.of(1) }).catch(() => undefined);
    await setImmediate();
    assert.deepEqual(new Set(started.keys()), new Set(['image/png', 'text/plain']));
    started.get('image/png')?.(new Error('rejected'));
    await setImmediate();
    assert.ok(started.has('image/gif'));
  });
});
