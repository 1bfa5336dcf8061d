import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it } from 'mocha';
import type { HttpRequest } from '../http/exchange.ts';
import { BuildPage } from './build-page.ts';

it('a browser gets no file of the web client until its build has succeeded', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'parley-build-page-'));
  const status = join(folder, 'status');
  const page = new BuildPage(status, { handle: () => Promise.resolve({ status: 200 }) });
  const get = (path: string) => page.handle({ path, headers: {} } as HttpRequest);
  try {
    writeFileSync(status, 'building');
    assert.match(JSON.stringify(await get('/')), /503.*no-store.*being built/);
    assert.equal((await get('/assets/main-a1b2c3d4.js'))?.status, 503);
    assert.equal((await get('/v1/docs'))?.status, 503);
    assert.equal(await get('/messages'), undefined, 'the router reports errors in API paths');
    writeFileSync(status, 'failed');
    assert.match(JSON.stringify(await get('/')), /could not be built/);
    rmSync(status);
    assert.deepEqual(await get('/'), { status: 200 });
  } finally {
    rmSync(folder, { recursive: true });
  }
});
