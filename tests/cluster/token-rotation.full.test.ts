// @gate
// @no-rerun
/** Three nodes and a standby that is half a second behind. Two nodes rotate refresh tokens daily, and the third always. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { TestClient } from '../../gateways/testing/test-client.ts';
import { toUuid } from '../../platform/database/rows.ts';
import type { Tokens } from '../../services/accounts/identity/contract.ts';
import { buildUrl, PostgresUnderTest } from '../log-engines/postgres-under-test.ts';
import { RestUser, type Json } from '../harness/users/rest-user.ts';
import type { ServerUnderTest } from '../harness/server-under-test.ts';
import { DoctorFixture, WAIT } from './doctor-fixture.ts';

/** Resolves to the next refresh token, or to the error's reason. */
type Refresh = (node: ServerUnderTest, session: Tokens, refreshToken: string) => Promise<string>;

function toOutcome({ tokens, reason }: Json): string {
  return (tokens as Tokens | undefined)?.refreshToken ?? String(reason);
}

const overHttp: Refresh = async ({ url }, _, refreshToken) =>
  toOutcome(await new RestUser(url, '').request('POST', '/v1/auth/refresh', { refreshToken }));

async function callRefresh(
  { url }: ServerUnderTest,
  session: Tokens,
  request: object,
): Promise<string> {
  const client = new TestClient({ url: `${url.replace('http', 'ws')}/v1/ws`, format: 'json' });
  await client.hello(session.accessToken);
  // The revocation can close the connection before the response arrives.
  const frame = await Promise.race([client.call('Auth.Refresh', request), client.ended]);
  client.close();
  if ('code' in frame) return frame.reason === 'SESSION_REVOKED' ? 'REFRESH_REUSED' : frame.reason;
  return frame.error?.reason ?? toOutcome(frame.result?.response as unknown as Json);
}

const REFRESHES: Readonly<Record<string, Refresh>> = {
  HTTP: overHttp,
  'the WebSocket': (node, session, refreshToken) => callRefresh(node, session, { refreshToken }),
  'the WebSocket and then HTTP, like the SDK': async (node, session, refreshToken) => {
    const outcome = await callRefresh(node, session, { refreshToken, currentOnly: true });
    return outcome === 'TOKEN_INVALID' ? overHttp(node, session, refreshToken) : outcome;
  },
};

describe('refresh tokens in a cluster', () => {
  const fixture = new DoctorFixture();
  let primary: PostgresUnderTest;
  let standby: PostgresUnderTest;
  let nodes: ServerUnderTest[];
  let userCount = 0;

  const getNode = (i: number): ServerUnderTest => nodes[i % nodes.length] ?? assert.fail();
  const where = ({ sessionId }: Tokens): string =>
    `where session_id = '${toUuid('ses', sessionId)}'`;
  const age = (session: Tokens, interval: string): Promise<unknown> =>
    primary.query(
      `update sessions set rotated_at = rotated_at - interval '${interval}' ${where(session)}`,
    );

  async function signUp(): Promise<Tokens> {
    const body = { username: `user${userCount++}`, password: 'a long password' };
    const user = new RestUser(getNode(0).url, '');
    return (await user.request('POST', '/v1/auth/signup', body))['tokens'] as Tokens;
  }

  before(async () => {
    primary = await PostgresUnderTest.createPrimary();
    await primary.query("alter system set recovery_min_apply_delay = '500ms'");
    standby = await primary.createStandby();
    const env = {
      PARLEY_POSTGRES_URL: buildUrl([primary]),
      PARLEY_POSTGRES_STANDBY_URL: buildUrl([standby]),
      PARLEY_PRESET: 'large-cluster',
      PARLEY_MEDIA_DIR: `${fixture.root}/media`,
      PARLEY_CLUSTER_NODES: `1=127.0.0.1:${await findFreePort()}`,
      PARLEY_CLUSTER_GATEWAYS: `2=127.0.0.1:${await findFreePort()},3=127.0.0.1:${await findFreePort()}`,
    };
    const [daily, gateway] = [
      { PARLEY_REFRESH_ROTATION_MS: '86400000' },
      { PARLEY_ROLES: 'gateway' },
    ];
    nodes = [daily, { ...daily, ...gateway }, gateway].map((own) =>
      fixture.addNode({ ...env, ...own }),
    );
    await Promise.all(nodes.map((node) => node.start({}, WAIT.timeoutMs)));
  });
  after(async () => {
    await fixture.remove();
    await Promise.all([primary.remove(), standby.remove()]);
  });

  it('are read on the standby without a write, and rotated by a node with only the preset', async () => {
    const session = await signUp();
    const readVersion = (): Promise<unknown> =>
      primary.query(`select xmin from sessions ${where(session)}`);
    const version = await readVersion();
    const { refreshToken } = session;
    const lookups =
      "select from pg_stat_user_indexes where indexrelname = 'sessions_pkey' and idx_scan > 0";
    await waitFor(async () => {
      for (const i of [0, 1])
        assert.equal(await overHttp(getNode(i), session, refreshToken), refreshToken);
      return (await standby.query(lookups)).length > 0;
    }, 'a session lookup on the standby');
    assert.deepEqual(await readVersion(), version);
    assert.notEqual(await overHttp(getNode(2), session, refreshToken), refreshToken);
    assert.notDeepEqual(await readVersion(), version);
  });

  it('never work after a sign-out that the standby has not replayed', async () => {
    const sessions = await Promise.all(Array.from({ length: 10 }, signUp));
    const live = 'select from sessions where revoked_at is null';
    await waitFor(async () => (await standby.query(live)).length >= userCount);
    await standby.query('select pg_wal_replay_pause()');
    try {
      const outcomes = await Promise.all(
        sessions.map(async (session, i) => {
          const user = new RestUser(getNode(2).url, '');
          await user.request('DELETE', '/v1/auth/sessions/current', undefined, session.accessToken);
          return overHttp(getNode(i % 2), session, session.refreshToken);
        }),
      );
      assert.deepEqual(new Set(outcomes), new Set(['SESSION_REVOKED']));
    } finally {
      await standby.query('select pg_wal_replay_resume()');
    }
  });

  for (const [name, refresh] of Object.entries(REFRESHES))
    it(`end a copied session in the third round on alternating nodes, over ${name}`, async () => {
      const session = await signUp();
      await age(session, '1 day');
      let token = session.refreshToken;
      for (let round = 0; round < 3; round++) {
        const next = await refresh(getNode(round), session, token);
        assert.ok(next.startsWith('prt_') && next !== token, next);
        await age(session, '1 minute');
        const copied = await refresh(getNode(round + 1), session, token);
        assert.equal(copied, round < 2 ? next : 'REFRESH_REUSED');
        token = next;
      }
      assert.equal(await overHttp(getNode(1), session, token), 'SESSION_REVOKED');
    });
});
