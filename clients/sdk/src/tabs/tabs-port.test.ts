import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ANA, BO, CY } from '../../test/client-fixture.ts';
import { FakeEncryption } from '../../test/fake-encryption.ts';
import { SharedTabsFixture } from '../../test/shared-tabs-fixture.ts';
import { endToEnd } from '../e2ee/end-to-end.ts';
import { KEY_METHODS } from '../encrypted/method-names.ts';
import { lazyEndToEnd } from '../lazy-e2ee.ts';

async function complete<T>(profile: SharedTabsFixture, request: Promise<T>): Promise<T> {
  return (await Promise.all([request, profile.advance(300)]))[0];
}

describe('the interface between the engine and a tab’s role', () => {
  for (const [name, create] of Object.entries({
    endToEnd,
    lazyEndToEnd: () => lazyEndToEnd(() => assert.fail('a follower loaded the encryption code')),
  }))
    it(`runs the key operations of a follower’s ${name} in the leader, without modifying the object`, async () => {
      const profile = new SharedTabsFixture();
      const methods = KEY_METHODS.map((method) => [method, async () => method] as const);
      const link = async (code: string) => ({ code, linked: Promise.resolve() });
      await profile.open({
        e2ee: Object.assign(new FakeEncryption(), Object.fromEntries(methods), { link }),
      });
      const keys = Object.freeze(create());
      await profile.open({ e2ee: keys });
      for (const method of KEY_METHODS) {
        const result = Reflect.apply(keys[method], keys, []) as Promise<unknown>;
        assert.equal(await complete(profile, result), method);
      }
      assert.equal((await complete(profile, keys.link('scanned'))).code, 'scanned');
    });

  it('keeps a reference to `client.encrypted` working while its tab follows and then leads', async () => {
    const profile = new SharedTabsFixture();
    const { id } = profile.server.direct(ANA, BO);
    const leader = await profile.open({ e2ee: new FakeEncryption() });
    const { client } = profile.create({ e2ee: new FakeEncryption() });
    const { encrypted } = client;
    assert.ok(encrypted);
    await Promise.all([client.start(), profile.advance(1_000)]);
    // An encryption layer that is not running, and a leader that does not respond, both report true.
    assert.equal(await complete(profile, encrypted.isEncrypted(id)), false);
    leader.crash();
    await profile.advance(10_000);
    assert.equal(await complete(profile, encrypted.isEncrypted(id)), false);
  });

  it('reports the conversations that any tab shows to the server', async () => {
    const profile = new SharedTabsFixture();
    const { server } = profile;
    const ids = [BO, CY].map((peer) => server.direct(ANA, peer).id);
    for (const peer of [BO, CY]) server.postMessage(server.direct(ANA, peer), peer, 'hello');
    const leader = await profile.open();
    const follower = await profile.open();
    follower.client.direct(CY).timeline();
    await profile.advance(300);
    leader.client.direct(BO).timeline();
    await profile.advance(300);
    const heard = [...server.connections].flatMap((connection) => connection.heard);
    assert.deepEqual(heard.findLast(({ focus }) => focus)?.focus?.conversations, ids);
  });

  it('shows a follower’s profile change in the leader', async () => {
    const profile = new SharedTabsFixture();
    profile.server.onRequest = ({ call }) =>
      call?.method === 'Users.UpdateMe'
        ? { result: { userId: ANA, displayName: 'Anita' } }
        : undefined;
    const leader = await profile.open();
    const follower = await profile.open();
    await complete(profile, follower.client.me.update({ displayName: 'Anita' }));
    assert.equal(leader.client.me.get().displayName, 'Anita');
  });
});
