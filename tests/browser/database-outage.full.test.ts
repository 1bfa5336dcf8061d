// @requires chromium
// @covers services/accounts/access/outage-tokens clients/sdk/src/e2ee/encrypted-set
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import type { Browser } from 'playwright-core';
import { deliberatePause } from '../../core/testing/deliberate-pause.ts';
import { EmbeddedPostgres, formatPostgresUrl } from '../../platform/postgres/embedded-postgres.ts';
import { openBrowser } from './browser.ts';
import { RunningServer } from './running-server.ts';
import {
  areSettled,
  LIGHT_DEVICE,
  openDevice,
  openDirect,
  pageErrors,
  send,
  signUp,
  waitForRows,
} from './user-actions.ts';

const TOKEN_MS = 15_000;

describe('the web client without PostgreSQL', () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'parley-outage-'));
  const postgres = new EmbeddedPostgres({ dataDir });
  let server: RunningServer;
  let browser: Browser;

  before(async () => {
    const url = formatPostgresUrl(await postgres.start());
    server = new RunningServer(() => ({
      PARLEY_POSTGRES_URL: url,
      PARLEY_OUTAGE_REFRESH: 'on',
      PARLEY_ENCRYPTION: 'optional',
      PARLEY_ACCESS_TOKEN_TTL_MS: String(TOKEN_MS),
    }));
    [browser] = await Promise.all([openBrowser(), server.start()]);
  });

  after(async () => {
    await Promise.all([browser.close(), server.stop()]);
    await postgres.stop();
    rmSync(dataDir, { recursive: true, force: true });
  });

  it('opens with an expired token, and sends', async () => {
    const open = async (name: string) =>
      signUp(await openDevice(browser, () => server.url, LIGHT_DEVICE), name);
    const [ana, bob] = [await open('ana'), await open('bob')];
    await openDirect(ana, 'bob');
    await send(ana, 'Before the outage');
    await waitForRows(ana, (rows) => rows.length > 0 && areSettled(rows));
    await openDirect(bob, 'ana');
    const url = ana.url();
    await ana.goto('about:blank');
    await deliberatePause(TOKEN_MS + 1000, 'the access token expires');
    await postgres.stop();
    await ana.goto(url);
    await send(ana, 'During the outage');
    await waitForRows(bob, (rows) => JSON.stringify(rows).includes('During the outage'));
    assert.deepEqual(pageErrors, []);
  });
});
