// @covers services/accounts/identity/app-users services/accounts/identity/app-users/pg-app-users
/** An application's users have no refresh token, so every page load and every expiry is a sign-in. */
import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'mocha';
import { DAY, MINUTE } from '../../../core/units.ts';
import { NodeDirectory } from '../../../services/accounts/applications/node-directory.ts';
import { ApplicationVerifiers } from '../../../services/accounts/identity/app-users/application-verifiers.ts';
import { exchangeToken } from '../../../services/accounts/identity/app-users/token-exchange.ts';
import type { Tokens } from '../../../services/accounts/identity/contract.ts';
import type { Node } from './identity-fixture.ts';
import { CLIENT_ORIGIN, useFreshIdentity } from './identity-setup.ts';
import { assertRejected } from './rejection.ts';
import { APP_JWT_SETTINGS, signAppJwt } from '../server-api/app-jwt.ts';

const JWT = {
  ...{ issuer: 'shop', audience: 'chat', secret: APP_JWT_SETTINGS['PARLEY_APP_JWT_SECRET'] ?? '' },
  ...{ jwksUrl: '', key: '', claims: '', allowAnonymous: false, existingUsersOnly: false },
};

describe('JWT exchanges with daily token rotation', () => {
  const fixture = useFreshIdentity();
  let node: Node;
  let audited = 0;

  beforeEach(async () => {
    node = await fixture.bench.createNodeOnPool(fixture.stores, { refreshRotationMs: DAY });
  });

  async function exchange(device = 'web', { identity, stores, clock } = node): Promise<Tokens> {
    const applications = new NodeDirectory();
    await applications.open(stores.applications);
    const fetcher = { fetch: () => assert.fail() };
    const iat = Math.floor(clock.nowMs() / 1000);
    return exchangeToken(
      {
        verifiers: new ApplicationVerifiers({ applications, configured: JWT, fetcher, clock }),
        users: identity.appUsers,
        store: stores.appUsers,
        sessions: { revoke: () => assert.fail() },
        audit: {
          recordSignUp: () => undefined,
          recordTokenExchange: () => {
            audited++;
          },
        },
      },
      { token: await signAppJwt('ana', { iat, exp: iat + 60 }), device, application: '' },
      CLIENT_ORIGIN,
    );
  }

  /** A row lock changes `xmax`, and is written to the WAL like an update. */
  async function countWrites(work: () => Promise<unknown>): Promise<readonly number[]> {
    const read = async (table: string): Promise<string> =>
      JSON.stringify(await fixture.bench.query(fixture.target, `select xmin, xmax from ${table}`));
    const [users, sessions] = [await read('users'), await read('sessions')];
    audited = 0;
    await work();
    return [users !== (await read('users')), sessions !== (await read('sessions')), audited].map(
      Number,
    );
  }

  it('write once a day for each device', async () => {
    const { sessionId } = await exchange();
    const repeat = async (): Promise<void> => assert.equal((await exchange()).sessionId, sessionId);
    node.clock.skip(DAY - MINUTE);
    assert.deepEqual(await countWrites(repeat), [0, 0, 0]);
    node.clock.skip(MINUTE);
    assert.deepEqual(await countWrites(repeat), [1, 1, 1]);
    assert.deepEqual(await countWrites(repeat), [0, 0, 0]);
    assert.notEqual((await exchange('phone')).sessionId, sessionId);
  });

  it('write every time on a node with the default settings', async () => {
    await exchange();
    assert.deepEqual(await countWrites(() => exchange('web', fixture.node)), [1, 1, 1]);
  });

  it('never reuse a session that is revoked or about to end, or whose user is disabled', async () => {
    const first = await exchange();
    await node.identity.appUsers.revokeSessions(first.userId, 'web');
    const second = await exchange();
    const end = new Date(node.clock.nowMs() + MINUTE).toISOString();
    await fixture.bench.query(fixture.target, `update sessions set expires_at = '${end}'`);
    const third = await exchange();
    assert.equal(new Set([first, second, third].map(({ sessionId }) => sessionId)).size, 3);
    // Disabling a user revokes the sessions in a second step, which can fail.
    await fixture.bench.query(fixture.target, 'update users set suspended_at = now()');
    await assertRejected(exchange(), 'ACCOUNT_SUSPENDED');
  });
});
