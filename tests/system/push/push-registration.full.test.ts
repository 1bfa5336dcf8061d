// @gate
// @group identity
/** Tests the authorization, lifetime and PostgreSQL storage of push tokens. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { createSecretWrap } from '../../../platform/data-directory/key-wrap.ts';
import { Database } from '../../../platform/database/database.ts';
import { toUuid } from '../../../platform/database/rows.ts';
import { NameEncryption } from '../../../services/accounts/identity/users/name-encryption.ts';
import type { Caller } from '../../../services/accounts/identity/contract.ts';
import type { PushTarget } from '../../../services/push/contract.ts';
import { PushTables } from '../../../services/push/push-tables.ts';
import { useFreshIdentity, CLIENT_ORIGIN, PASSWORD } from '../accounts/identity-setup.ts';
import { toCaller } from '../accounts/identity-fixture.ts';
import { assertRejected } from '../accounts/rejection.ts';
import { encryptPushTokens } from '../../../services/upgrades/account-rows.ts';

const OWNERS = 'token-of-the-owners-phone';
const THIEFS = 'token-of-the-thiefs-phone';

describe('push registration', () => {
  const fresh = useFreshIdentity();
  let tables: PushTables;
  let owner: Caller;

  const sql = (text: string): Promise<Record<string, unknown>[]> =>
    fresh.bench.query(fresh.target, text);
  const register = (caller: Caller, token: string): Promise<unknown> =>
    fresh.node.identity.updateDevice(caller, caller.deviceId, { push: { provider: 'fcm', token } });
  const encrypt = (): Promise<string> =>
    encryptPushTokens(fresh.stores, new AbortController().signal);

  async function logIn(device: { readonly deviceId?: string } = {}): Promise<Caller> {
    const request = { username: 'ann', password: PASSWORD, device };
    return toCaller((await fresh.node.identity.logIn(request, CLIENT_ORIGIN)).tokens);
  }

  /** Returns the targets to which the push worker would send the owner's notifications. */
  async function targets(): Promise<readonly PushTarget[]> {
    // The worker uses the database's clock, while the test's sessions use a virtual clock.
    await sql("update sessions set expires_at = '2999-01-01', refresh_expires_at = '2999-01-01'");
    const user = toUuid('usr', owner.userId);
    return (await tables.people([user])).get(user)?.targets ?? [];
  }
  const tokens = async (): Promise<string[]> => (await targets()).map(({ token }) => token);

  /** The statement that version 0.2.0 used to store a registration. */
  const storeOldRegistration = (token: string): Promise<unknown> =>
    sql(`update devices set push_provider = 'fcm', push_token = '${token}', push_preview = 'full',
      version = version + 1 where device_id = '${toUuid('dev', owner.deviceId)}'`);

  async function isInTableFile(token: string): Promise<boolean> {
    await sql('checkpoint');
    const [file] = await sql("select pg_relation_filepath('devices') as path");
    const path = join(fresh.bench.dataDir, 'postgres', String(file?.['path']));
    return readFileSync(path).includes(token);
  }

  beforeEach(async () => {
    await sql("delete from backfills where name like '%push%'");
    const database = new Database({ target: fresh.target, poolMax: 1 });
    const sealing = new NameEncryption(database);
    await sealing.open(createSecretWrap(new Uint8Array(32).fill(7)));
    tables = new PushTables(database, sealing.sealer);
    await tables.prepare();
    owner = toCaller((await fresh.signUp('ann')).tokens);
  });
  afterEach(() => tables.stop());

  it('lets another device turn notifications off, but not redirect them', async () => {
    const { identity } = fresh.node;
    await register(owner, OWNERS);
    const thief = await logIn();
    for (const push of [{ provider: 'fcm', token: THIEFS }, { preview: 'full' }])
      await assertRejected(
        identity.updateDevice(thief, owner.deviceId, { push }),
        'SCOPE_REQUIRED',
      );
    await identity.updateDevice(thief, owner.deviceId, { name: 'Phone' });
    assert.deepEqual(await tokens(), [OWNERS]);
    await identity.updateDevice(thief, owner.deviceId, { push: null });
    assert.deepEqual(await tokens(), []);
  });

  it('removes a token with its session, even if the session signed in with the id of the owner’s device', async () => {
    const { identity } = fresh.node;
    await register(await logIn({ deviceId: owner.deviceId }), THIEFS);
    await identity.updateDevice(owner, owner.deviceId, {
      name: 'Phone',
      push: { preview: 'none' },
    });
    assert.deepEqual(await tokens(), [THIEFS]);
    await identity.changePassword(owner, { oldPassword: PASSWORD, newPassword: 'a new long one' });
    assert.deepEqual(await tokens(), []);
    assert.equal((await identity.listDevices(owner))[0]?.push, undefined);
    await register(owner, OWNERS);
    assert.deepEqual(await tokens(), [OWNERS]);
  });

  for (const column of ['expires_at', 'refresh_expires_at'])
    for (const version of ['this', 'an older'])
      it(`disables a registration by ${version} version after its session’s ${column}`, async () => {
        const { identity, clock } = fresh.node;
        await (version === 'this' ? register(owner, OWNERS) : storeOldRegistration(OWNERS));
        await sql(`update sessions set ${column} = to_timestamp(${clock.nowMs() / 1000 + 1})`);
        const laptop = await logIn();
        const listed = async (): Promise<string[]> =>
          (await identity.listDevices(laptop)).flatMap(({ push }) => push?.provider ?? []);
        assert.deepEqual(await listed(), ['fcm']);
        clock.skip(1000);
        assert.deepEqual(await listed(), []);
        const renamed = await identity.updateDevice(laptop, owner.deviceId, { name: 'Phone' });
        assert.equal(renamed.push, undefined);
      });

  it('keeps a token that version 0.2.0 stored after its earlier session ended', async () => {
    const earlier = await logIn({ deviceId: owner.deviceId });
    await register(earlier, OWNERS);
    await fresh.node.identity.revokeSession(earlier, 'current');
    await storeOldRegistration(OWNERS);
    assert.deepEqual(await tokens(), [OWNERS]);
  });

  it('encrypts stored tokens in the background, and they keep working', async () => {
    await storeOldRegistration(OWNERS);
    assert.equal(await isInTableFile(OWNERS), true);
    assert.equal(await encrypt(), 'sealed');
    assert.equal(await isInTableFile(OWNERS), false);
    assert.deepEqual(await tokens(), [OWNERS]);
    await fresh.node.identity.updateDevice(owner, owner.deviceId, { name: 'Phone' });
    assert.deepEqual([await tokens(), await isInTableFile(OWNERS)], [[OWNERS], false]);
    assert.equal(await encrypt(), 'nothing');
  });

  for (const form of ['plain', 'encrypted'])
    it(`ties a token to one device, and removes it when its provider drops it (${form})`, async () => {
      await (form === 'plain' ? storeOldRegistration(OWNERS) : register(owner, OWNERS));
      const laptop = await logIn();
      await register(laptop, OWNERS);
      const [target, ...others] = await targets();
      assert.ok(target !== undefined);
      assert.deepEqual([target.device, others], [toUuid('dev', laptop.deviceId), []]);
      await tables.forget({ ...target, token: 'an-earlier-token' });
      assert.deepEqual(await tokens(), [OWNERS]);
      await tables.forget(target);
      assert.deepEqual(await tokens(), []);
    });
});
