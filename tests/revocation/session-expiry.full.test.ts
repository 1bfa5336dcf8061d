// @gate
// @group identity
/** Tests how long sessions last, and the last push after they expire. */
import assert from 'node:assert/strict';
import { before, describe, it } from 'mocha';
import { DAY } from '../../core/units.ts';
import { createSecretWrap } from '../../platform/data-directory/key-wrap.ts';
import { toUuid } from '../../platform/database/rows.ts';
import { NameEncryption } from '../../services/accounts/identity/users/name-encryption.ts';
import { toProviderUser } from '../../services/accounts/identity/sign-in/sso/open-id-claims.ts';
import type { Tokens } from '../../services/accounts/identity/contract.ts';
import { prepareLongSessions } from '../../services/accounts/identity/sessions/long-sessions.ts';
import { buildExpiryNotice, createExpiryWalk } from '../../services/push/expired-sessions.ts';
import { PushTables, type ClaimedDelivery } from '../../services/push/push-tables.ts';
import { pruneSessions, toCaller, type Node } from '../system/accounts/identity-fixture.ts';
import { CLIENT_ORIGIN, PASSWORD, useFreshIdentity } from '../system/accounts/identity-setup.ts';
import { assertRejected } from '../system/accounts/rejection.ts';
import { describeWalkers } from './walker.ts';
import { EXPIRY_WALKERS, registerPhone, type PushContext } from './walkers/expired-sessions.ts';

const DEFAULTS = { refreshTtlMs: 'default', refreshTotalTtlMs: 'default' } as const;

async function refresh({ identity }: Node, { refreshToken }: Tokens): Promise<Tokens> {
  return (await identity.refresh(refreshToken)).tokens;
}

describe('session expiry', () => {
  const fixture = useFreshIdentity();
  const { bench } = fixture;

  describe('on a new installation', () => {
    function createNode(): Promise<Node> {
      bench.hasLongSessions = true;
      return bench
        .createNodeOnPool(fixture.stores, { publicUrl: 'https://chat.example' })
        .finally(() => (bench.hasLongSessions = false));
    }
    const signUp = async ({ identity }: Node, username: string): Promise<Tokens> =>
      (await identity.signUp({ username, password: PASSWORD }, CLIENT_ORIGIN)).tokens;

    it('is later only if the server started without accounts, and the operator set no limit', async () => {
      const { database } = fixture.stores;
      await fixture.signUp('ann');
      assert.equal(await prepareLongSessions(database, DEFAULTS), false);
      await bench.clearAccounts(fixture.target);
      assert.equal(await prepareLongSessions(database, DEFAULTS), true);
      await fixture.signUp('ann');
      assert.equal(await prepareLongSessions(database, DEFAULTS), true);
      for (const name of Object.keys(DEFAULTS))
        assert.equal(await prepareLongSessions(database, { ...DEFAULTS, [name]: 'flag' }), false);
    });

    // Concurrent refreshes share a different statement.
    for (const length of [1, 4])
      it(`follows 400 idle days in ${length} password sessions`, async () => {
        const node = await createNode();
        let all = await Promise.all(Array.from({ length }, (_, i) => signUp(node, `user${i}`)));
        for (let i = 0; i < 2; i++) {
          node.clock.skip(399 * DAY);
          all = await Promise.all(all.map((tokens) => refresh(node, tokens)));
        }
        node.clock.skip(400 * DAY);
        for (const tokens of all) await assertRejected(refresh(node, tokens), 'TOKEN_EXPIRED');
      });

    it('is not shortened by a password change, but is by a limit that is set later', async () => {
      const node = await createNode();
      const change = { oldPassword: PASSWORD, newPassword: 'a new long one' };
      const { tokens } = await node.identity.changePassword(
        toCaller(await signUp(node, 'ann')),
        change,
      );
      fixture.node.clock.skip(399 * DAY);
      const limited = await refresh(fixture.node, tokens);
      fixture.node.clock.skip(30 * DAY);
      await assertRejected(refresh(fixture.node, limited), 'TOKEN_EXPIRED');
    });

    it('still follows 30 idle days after an SSO sign-in', async () => {
      const node = await createNode();
      const provider = {
        issuer: 'https://login.example',
        groupsClaim: '',
        trustedEmailDomains: [],
      };
      bench.providerPerson = toProviderUser({ sub: '1', preferred_username: 'ida' }, provider);
      const [{ signIn }, returnUrl] = [node.identity, 'https://chat.example/sign-in'];
      const { ticket } = await signIn.beginProvider({ returnUrl });
      const request = { ticket, returnedUrl: returnUrl, inviteCode: '', code: '', passkey: '' };
      const tokens = await refresh(
        node,
        (await signIn.continueSignIn(request, CLIENT_ORIGIN)).tokens,
      );
      node.clock.skip(30 * DAY);
      await assertRejected(refresh(node, tokens), 'TOKEN_EXPIRED');
    });
  });

  describe('of a device with push', () => {
    let context: PushContext;

    before(async () => {
      const node = await bench.createNode(await bench.createDatabase());
      node.clock.skip(Math.max(0, Date.now() - node.clock.nowMs()));
      const names = new NameEncryption(node.stores.database);
      await names.open(createSecretWrap(new Uint8Array(32).fill(7)));
      context = { ...node, tables: new PushTables(node.stores.database, names.sealer) };
      await context.tables.prepare();
    });

    describeWalkers(EXPIRY_WALKERS, () => context);

    it('queues one notice even after downtime, and then removes the registration and the session', async () => {
      const { tables, stores, identity } = context;
      const [phone, revoked] = [await registerPhone(context), await registerPhone(context)];
      const scan = async (): Promise<readonly ClaimedDelivery[]> => {
        await createExpiryWalk(stores.database).step();
        return tables.claim(10, DAY, []);
      };
      await identity.revokeSession(revoked.caller, 'current');
      await revoked.expire();
      assert.deepEqual(await scan(), []);
      await phone.expire();
      await pruneSessions(context);
      const claimed = await scan();
      assert.deepEqual(
        claimed.map(({ device }) => device),
        [toUuid('dev', phone.caller.deviceId)],
      );
      // The registration stays for retries.
      assert.deepEqual([await scan(), await phone.probe('expired')], [[], 'keeps']);
      const outcome = {
        state: 'taken',
        dueMs: undefined,
        said: { atMs: 0, what: '' },
        tried: true,
      } as const;
      await tables.settle(claimed.map((one) => ({ ...one, ...outcome })));
      assert.deepEqual([await scan(), await phone.probe('expired')], [[], 'ends']);
      await pruneSessions(context);
      assert.equal(await stores.sessions.findSession(phone.caller.sessionId), undefined);
    });

    it('words the notice for its reader, and respects their settings', async () => {
      const { caller } = await registerPhone(context);
      const [person = assert.fail()] = (
        await context.tables.people([toUuid('usr', caller.userId)])
      ).values();
      const build = (change: object): string => {
        const notice = buildExpiryNotice({ ...person, ...change }, 0);
        return notice ? `${notice.isQuiet ? 'quiet' : 'loud'}: ${notice.body}` : 'none';
      };
      assert.match(build({}), /^loud: .*Sign in again/);
      assert.match(build({ isGuest: true }), /invitation/);
      assert.match(build({ isAppUser: true }), /^quiet: Open the app/);
      assert.match(build({ settings: { snoozeUntilMs: 1 } }), /^quiet/);
      assert.equal(build({ settings: { level: 'none' } }), 'none');
    });
  });
});
