// @gate
// @group processes
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'mocha';
import { runIsolated } from './isolated-process.ts';
import type { MemoryGuard } from './memory-guard.ts';

/** The image needs 108 MB, and WebP cannot be decoded in strips. The temporary directory does not exist. */
const DECODE_LARGE_IMAGE = `
process.env.TMPDIR = __dirname + '/missing';
const sharp = require(${JSON.stringify(createRequire(import.meta.url).resolve('sharp'))});
sharp({ create: { width: 6000, height: 4500, channels: 4, background: '#f008' } })
  .webp({ effort: 0, lossless: true })
  .toBuffer()
  .then((image) => sharp(image).extract({ left: 0, top: 0, width: 1, height: 1 }).raw().toBuffer())
  .then(({ length }) => console.log(length), ({ message }) => console.log(message));
`;

describe('an isolated program', () => {
  it('decodes a large image without a temporary file', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'parley-decode-'));
    const path = join(folder, 'decode.cjs');
    writeFileSync(path, DECODE_LARGE_IMAGE);
    const guard = { watch: () => () => '' } as unknown as MemoryGuard;
    try {
      const { lines } = await runIsolated({ path, input: '', msMax: 120_000, priority: 0 }, guard);
      assert.deepEqual(lines, ['4']);
    } finally {
      rmSync(folder, { recursive: true });
    }
  });
});
