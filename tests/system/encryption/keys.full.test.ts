// @gate
/** Tests two users' keys and vaults over both a live connection and REST, on a server with encryption enabled. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import type { ClientTransport } from '../../../conformance/transports/transport.ts';
import { createTransports } from '../../../conformance/transports/all.ts';
import { fetchJson } from '../../../conformance/transports/http-json.ts';
import { AccountPool, type Account } from '../../../conformance/account-pool.ts';
import { TestClient } from '../../../conformance/test-client.ts';
import { KeysService } from '../../../proto/gen/parley/client/v1/keys_pb.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

const { put, get, claim, putVault, getVault } = KeysService.method;
const toBase64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');
const ACCOUNT_KEY = toBase64(new Uint8Array(32).fill(7));

describe('encryption keys', () => {
  const server = new ServerUnderTest({ env: { PARLEY_ENCRYPTION: 'on' } });
  let transports: readonly ClientTransport[] = [];
  let users: AccountPool;
  const speakers: TestClient[] = [];
  const on = (transport: ClientTransport | undefined, account: Account): TestClient => {
    const client = new TestClient(account, transport ?? assert.fail('no such transport'));
    speakers.push(client);
    return client;
  };
  const byRest = (account: Account): TestClient =>
    on(
      transports.find(({ name }) => name === 'REST'),
      account,
    );
  const live = (account: Account): TestClient =>
    on(
      transports.find(({ open, call }) => open !== undefined && call === undefined),
      account,
    );
  before(async () => {
    await server.start();
    const { body } = await fetchJson(server.url, { line: 'GET /v1/meta' });
    assert.ok((body['features'] as string[]).includes('encryption'));
    transports = createTransports(server.url, String(body['webSocketUrl']));
    users = new AccountPool({ url: server.url, inviteCode: '', accounts: [] });
  });
  after(async () => {
    for (const client of speakers) client.disconnect();
    for (const transport of transports) transport.close?.();
    await server.remove();
  });

  it('each key package can be claimed once by another user, on any transport', async () => {
    const [ann, bob] = (await users.create(2)) as [Account, Account];
    const packages = transports.map((_, i) => toBase64(new Uint8Array(600).fill(i + 1)));
    await live(ann).call(put, { accountKey: ACCOUNT_KEY, packages });
    const got: string[] = [];
    for (const transport of transports) {
      const { packages: claimed } = await on(transport, bob).call(claim, { userIds: [ann.userId] });
      got.push(...claimed.map((one) => toBase64(one.package)));
    }
    assert.deepEqual(got.toSorted(), packages.toSorted());
    const reason = await byRest(bob).expectRejection(claim, { userIds: [ann.userId] });
    assert.equal(reason, 'KEYS_EXHAUSTED');
  });

  it("a script's sign-in marks its account as unable to read encrypted messages", async () => {
    const [ann, bob] = (await users.create(2)) as [Account, Account];
    await live(ann).call(put, { accountKey: ACCOUNT_KEY });
    const ready = async (): Promise<unknown> => {
      const { accounts } = await byRest(bob).call(get, { userIds: [ann.userId, bob.userId] });
      return accounts.map((one) => [one.userId, one.ready]);
    };
    assert.deepEqual(await ready(), [[ann.userId, true]]);
    const { username, password } = ann;
    await fetchJson(server.url, { line: 'POST /login', body: { username, password } });
    assert.deepEqual(await ready(), [[ann.userId, false]]);
  });

  it('the key packages cannot be overwritten under an older vault key, as SDKs up to 0.6.0 try', async () => {
    const [ann] = (await users.create(1)) as [Account];
    const client = byRest(ann);
    const encryptWith = (keyNumber: number): string => {
      const entry = Buffer.alloc(40, 1);
      entry.writeUInt32BE(keyNumber, 1);
      return toBase64(entry);
    };
    for (const name of ['packages', 'c/cnv_talk'])
      await client.call(putVault, { name, sealed: encryptWith(2) });
    const older = { name: 'packages', sealed: encryptWith(1), version: 1 };
    assert.equal(await client.expectRejection(putVault, older), 'VERSION_CONFLICT');
    await client.call(putVault, { ...older, name: 'c/cnv_talk' });
    const accepted = [2, 3, 2 ** 32 - 1, 0].map(encryptWith);
    for (const [i, sealed] of [...accepted, 'AAAA'].entries())
      await client.call(putVault, { name: 'packages', sealed, version: i + 1 });
  });

  it('the largest vault entry fits every transport, and versions are compared across all of them', async () => {
    const [ann] = (await users.create(1)) as [Account];
    let version = 0;
    for (const transport of transports) {
      const { name } = transport;
      const client = on(transport, ann);
      const sealed = toBase64(new Uint8Array(190 * 1024).fill(version + 1));
      const entry = { name: 'c/cnv_talk', sealed };
      const written = await client.call(putVault, { ...entry, version });
      version++;
      assert.equal(written.version, version, name);
      const { entries } = await client.call(getVault, { prefix: 'c/' });
      assert.deepEqual(
        entries.map((one) => [one.name, one.version, toBase64(one.sealed)]),
        [['c/cnv_talk', version, sealed]],
        name,
      );
      const other = await client.expectRejection(putVault, {
        ...entry,
        sealed: 'AAAA',
        version: 0,
      });
      assert.equal(other, 'VERSION_CONFLICT', name);
    }
    assert.equal(version, transports.length);
  });
});
