import assert from 'node:assert/strict';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
} from 'node:fs';
import { createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { ParleyError } from '../core/errors.ts';
import { NOOP_LOGGER } from '../core/monitoring/observe.ts';
import type { ConfigOrigins } from '../platform/config/config.ts';
import { LiveSettings } from './live-settings.ts';
import { REAL_CLOCK } from '../platform/system/real-time.ts';
import { defaultConfig } from '../server/testing/default-config.ts';
import { handleCall } from '../platform/service/admin-calls.ts';
import { AdminServer, getAdminSocketPath } from './admin-server.ts';
import { withAdmin } from '../server/operator/admin-client.ts';
import { createAdminHandlers } from './admin-service.ts';
import { noClusterHandlers } from './no-cluster-handlers.ts';
import { getOperatorName } from './operator-name.ts';

describe('the admin command socket', () => {
  let place: string;
  let running: AdminServer | undefined;
  const operators = new Set<string>();

  beforeEach(() => {
    place = mkdtempSync(join(tmpdir(), 'admin-'));
  });
  afterEach(async () => {
    await running?.stop();
    rmSync(place, { recursive: true, force: true });
  });

  async function serveIn(dataDir: string): Promise<void> {
    mkdirSync(dataDir, { recursive: true });
    const handlers = createAdminHandlers({
      administration: () => Promise.reject(new ParleyError('USER_UNKNOWN', 'nobody: look')),
      audit: () => Promise.reject(new ParleyError('BACKEND_UNAVAILABLE', 'away')),
      settings: {
        live: new LiveSettings({
          ...{ config: defaultConfig(), log: NOOP_LOGGER },
          origins: {} as ConfigOrigins,
        }),
        store: () => Promise.reject(new ParleyError('BACKEND_UNAVAILABLE', 'away')),
        reload: () => Promise.resolve(),
        clock: REAL_CLOCK,
      },
      status: () => Promise.resolve({ running: true, connections: 7 }),
      cluster: noClusterHandlers(defaultConfig({ dataDir })),
      members: noClusterHandlers(defaultConfig({ dataDir })),
      backups: () => undefined,
      webhookPrivate: 'off',
    });
    running = new AdminServer(dataDir, (method, request, operator) => {
      operators.add(operator);
      return handleCall(handlers, method, request);
    });
    await running.start();
  }

  const connections = (dataDir: string): Promise<number> =>
    withAdmin(defaultConfig({ dataDir }), async (admin) => (await admin.getStatus({})).connections);

  it('is accessible only to its owner, and is removed when the server stops', async () => {
    await serveIn(place);
    assert.equal(statSync(getAdminSocketPath(place)).mode & 0o777, 0o600);
    assert.equal(await connections(place), 7);
    assert.deepEqual([...operators], [getOperatorName()]);
    await running?.stop();
    assert.deepEqual(readdirSync(place), []);
  });

  it('works in a data directory whose path exceeds the socket address limit', async () => {
    const dataDir = join(place, 'long'.repeat(30), 'data');
    await serveIn(dataDir);
    assert.ok(existsSync(getAdminSocketPath(dataDir)));
    assert.equal(await connections(dataDir), 7);
  });

  it('replaces a socket left behind by a killed server', async () => {
    await createStaleSocket(place);
    assert.equal(await connections(place), 0, 'nobody answers behind it: no server runs');
    await serveIn(place);
    assert.equal(await connections(place), 7);
  });

  it('makes status in the wrong folder report a missing data directory, not a full disk', async () => {
    const config = defaultConfig({ dataDir: join(place, 'elsewhere', 'data') });
    const { running, notReady, diskFreeBytes } = await withAdmin(config, (admin) =>
      admin.getStatus({}),
    );
    assert.equal(running, false);
    assert.match(notReady.join(), /does not exist/);
    assert.ok(diskFreeBytes > 0);
    assert.deepEqual(readdirSync(place), [], 'a look makes nothing');
  });

  it('rejects a bot URL that the server would never call', async () => {
    await serveIn(place);
    const set = (url: string): Promise<unknown> =>
      withAdmin(defaultConfig({ dataDir: place }), (admin) =>
        admin.setBotUrl({ bot: 'coin', url }),
      );
    await assert.rejects(set('http://bots.example'), /: it must use HTTPS/);
    await assert.rejects(
      set('https://127.0.0.1'),
      /private network; to allow private addresses, set PARLEY_WEBHOOK_PRIVATE=on/,
    );
    await assert.rejects(set('bots.example/coin'), /absolute URL, such as https:/);
    await assert.rejects(set('https://bots.example'), /nobody: look/, 'goes on to the accounts');
    await assert.rejects(set(''), /nobody: look/, 'no URL ends the calls');
  });

  it('returns an error with its reason and message', async () => {
    await serveIn(place);
    const request = withAdmin(defaultConfig({ dataDir: place }), (admin) =>
      admin.getUser({ user: 'ana' }),
    );
    await assert.rejects(request, (error: unknown) => {
      assert.ok(error instanceof ParleyError);
      assert.deepEqual([error.reason, error.message], ['USER_UNKNOWN', 'nobody: look']);
      return true;
    });
  });
});

/** Simulates SIGKILL: the socket file remains, but nothing listens on it. */
async function createStaleSocket(dataDir: string): Promise<void> {
  const socket = getAdminSocketPath(dataDir);
  const killed: Server = createServer();
  await new Promise<void>((done) => killed.listen(`${socket}.made`, done));
  renameSync(`${socket}.made`, socket);
  await new Promise((done) => killed.close(done));
  assert.ok(existsSync(socket));
}
