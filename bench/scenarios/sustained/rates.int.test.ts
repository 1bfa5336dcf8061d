import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, it } from 'mocha';
import { withLaunch } from '../../../tests/harness/checkout.ts';
import { readRefreshSeconds } from './rates.ts';

describe('the workloads of the sustained benchmark', () => {
  it('refresh tokens as often as the measured checkout requires', async () => {
    const root = mkdtempSync(join(tmpdir(), 'parley-checkout-'));
    try {
      for (const [path, text] of Object.entries({
        'package.json': '{ "type": "module" }',
        'platform/config/config-table.ts':
          'export const CONFIG_TABLE = { accessTokenTtlMs: { default: 3_600_000 } };',
        'api/validation/limits.ts': 'export const AUTH_WARNING_MS = 100_000;',
      })) {
        mkdirSync(dirname(join(root, path)), { recursive: true });
        writeFileSync(join(root, path), text);
      }
      assert.equal(await withLaunch({ root }, readRefreshSeconds), 3500);
    } finally {
      rmSync(root, { recursive: true, force: true });
    }
  });
});
