// @covers services/accounts/identity/sessions/signing-keys services/accounts/access/token-verifier
// @covers server/workers/account-watcher admin/rotate-signing-key cli/key-command
// @no-rerun
/** Rotates the signing key on three nodes with two gateway threads each, behind an edge, while one node is down. */
import assert from 'node:assert/strict';
import { decodeProtectedHeader } from 'jose';
import { after, before, describe, it } from 'mocha';
import { waitFor, waitForSuccess } from '../../core/testing/wait-for.ts';
import { createSecretWrap } from '../../platform/data-directory/key-wrap.ts';
import { REAL_RANDOM } from '../../platform/system/real-time.ts';
import { readCachedKeys } from '../../services/accounts/access/key-cache.ts';
import { AccessTokenIssuer } from '../../services/accounts/identity/sessions/access-tokens.ts';
import type { Tokens } from '../../services/accounts/identity/contract.ts';
import { openKeyFile } from '../../storage-engine/key-file.ts';
import {
  exchangeMessages,
  loadCurrentSdk,
  loadReleasedSdk,
  SdkDevice,
} from '../compat/sdk-device.ts';
import { createEdge, getGrpcAddress } from '../edge/edge-fixture.ts';
import { query } from '../migration/external-postgres.ts';
import { Api } from '../revocation/deployment.ts';
import { BackedUpCluster, WAIT } from './backed-up-cluster.ts';

const NODES = [1, 2, 3];
const TTL_MS = 20_000;
const LOGIN = { username: 'ann', password: 'correct horse battery' };

describe('parley key rotate-signing', function () {
  this.timeout(2 * WAIT.timeoutMs);
  const cluster = new BackedUpCluster();
  const edge = createEdge();
  const devices: SdkDevice[] = [];
  let tokens: Tokens;
  let oldKey: AccessTokenIssuer;

  const getApi = (id: number): Api => new Api(cluster.node(id).url);
  const getDatabaseUrl = (): string => cluster.storage['PARLEY_POSTGRES_URL'] ?? '';

  function openWrap(): ReturnType<typeof createSecretWrap> {
    const path = cluster.node(1).settings['PARLEY_KEY_FILE'] ?? '';
    return createSecretWrap(
      openKeyFile(path, { isDataDirectoryNew: false, random: REAL_RANDOM }).secret,
    );
  }

  /** Uses enough connections to reach both gateway threads. */
  async function assertOldKey(id: number, reason: string | undefined): Promise<void> {
    const token = oldKey.issue({ ...tokens, scope: 'chat', nowMs: Date.now(), ttlMs: TTL_MS });
    const calls = Array.from({ length: 12 }, () => getApi(id).tryCall('GET /v1/users/me', token));
    for (const result of await Promise.all(calls)) assert.equal(result['reason'], reason);
  }

  async function assertRefreshes(id: number): Promise<void> {
    const { refreshToken } = tokens;
    tokens = (await getApi(id).call('POST /v1/auth/refresh', '', { refreshToken }))[
      'tokens'
    ] as Tokens;
    assert.equal(decodeProtectedHeader(tokens.accessToken).kid, 'sign-2');
    await getApi(id).call('GET /v1/users/me', tokens.accessToken);
  }

  before(async () => {
    await cluster.prepare(NODES);
    for (const id of NODES)
      cluster.create(id, {
        ...cluster.storage,
        PARLEY_CLUSTER_NODES: cluster.list(...NODES),
        PARLEY_GATEWAY_THREADS: '2',
        PARLEY_ENCRYPTION: 'on',
        PARLEY_ACCESS_TOKEN_TTL_MS: String(TTL_MS),
      });
    await cluster.start(NODES);
    const created = await cluster.run(1, 'token create --name edge --scope edge --json'.split(' '));
    await edge.start(
      {
        PARLEY_EDGE_UPSTREAMS: `grpc://${getGrpcAddress(cluster.node(1))}`,
        PARLEY_EDGE_TOKEN: (JSON.parse(created) as { text: string }).text,
      },
      WAIT.timeoutMs,
    );
    tokens = (await getApi(1).call('POST /v1/auth/signup', '', LOGIN))['tokens'] as Tokens;
    const [row] = await query(
      getDatabaseUrl(),
      `select wrapped from identity_keys where kind = 'sign'`,
    );
    const privateKey = openWrap().unwrap(row?.['wrapped'] as Uint8Array);
    oldKey = new AccessTokenIssuer('parley', { keyId: 'sign-1', privateKey });
  });
  after(async () => {
    await Promise.all(devices.map((device) => device.stop()));
    await edge.remove();
    await cluster.remove();
  });

  it('retires the old key on every running node, while users keep chatting', async () => {
    const released = await loadReleasedSdk(cluster.root);
    const bob = await new SdkDevice(await loadCurrentSdk(), edge.url).signUp('bob');
    const cal = await new SdkDevice(released, cluster.node(1).url).signUp('cal');
    devices.push(bob, cal);
    const { id } = bob.client.direct(cal.userId);
    const texts = await exchangeMessages(id, [bob, cal]);
    await assertOldKey(2, undefined);
    await cluster.node(3).stop();

    assert.match(
      await cluster.run(1, ['key', 'rotate-signing']),
      /sign-2.*Node 3 did not respond/s,
    );
    // Node 2 receives no new token, so it must notice the rotation by itself.
    for (const node of [2, 1])
      await waitForSuccess(() => assertOldKey(node, 'TOKEN_EXPIRED'), {
        ...WAIT,
        intervalMs: 1000,
      });
    await assertRefreshes(2);
    await exchangeMessages(id, [bob, cal], texts);
    const cache = { dataDir: cluster.node(2).dataDir, wrap: openWrap(), url: getDatabaseUrl() };
    await waitFor(() => readCachedKeys(cache)?.keys.length === 2, 'the cached keys');
    assert.match(await cluster.run(1, ['audit', 'list']), /rotate-signing-key.*sign-2/);
  });

  it('applies to a node that was down', async () => {
    await cluster.start([3]);
    await assertOldKey(3, 'TOKEN_EXPIRED');
    await assertRefreshes(3);
    await waitForSuccess(() => cluster.run(1, ['doctor']), { timeoutMs: 60_000, intervalMs: 1000 });
  });

  it('survives a backup and a restore', async () => {
    await cluster.run(1, ['backup', 'to', cluster.place]);
    await cluster.loseEverything();
    cluster.create(1, { PARLEY_ACCESS_TOKEN_TTL_MS: String(TTL_MS) });
    await cluster.run(1, ['restore', cluster.place]);
    await cluster.start([1]);
    await assertOldKey(1, 'TOKEN_EXPIRED');
    await assertRefreshes(1);
  });
});
