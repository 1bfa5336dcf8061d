// @gate
// @group conformance
// @no-rerun
/** End-to-end encryption in the React Native SDK, with real SQLite and a real server. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { EndToEnd } from '@parley/sdk/e2ee';
import { nativeEncryption } from '@parley/sdk/react-native-e2ee';
import { describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { useSharedServer } from '../conformance/shared-server.ts';
import { findRow, type NodePhone, type PhoneOptions } from './node-phone.ts';
import { usePhones } from './use-phones.ts';

const { subtle } = crypto;
type Methods = Record<string, (...args: never[]) => Promise<unknown>>;

/** Returns Node's WebCrypto, with some methods replaced. */
function withSubtle(changes: Methods = {}): PhoneOptions {
  const changed = new Proxy(subtle, {
    get: (_, name: string) => changes[name] ?? (subtle as unknown as Methods)[name]?.bind(subtle),
  });
  return { e2ee: nativeEncryption(changed, { packagesMax: 4 }) };
}

describe('end-to-end encryption in React Native', () => {
  const server = useSharedServer();
  const createPhone = usePhones();

  const getKeys = (phone: NodePhone): EndToEnd => phone.session.e2ee ?? assert.fail();
  const waitForKeys = (phone: NodePhone, phase: string): Promise<unknown> =>
    waitFor(() => getKeys(phone).state.get().phase === phase, `encryption to be ${phase}`);
  const findWrappingKey = ({ secrets }: NodePhone): string | undefined =>
    [...secrets].find(([name]) => name.startsWith('parley.keys.'))?.[1];

  /** Bo turns on encryption in his DM with Ana, and sends a message. */
  async function startChat(options = withSubtle(), anaOptions = options) {
    const ana = await (await createPhone().launch(anaOptions)).signIn(server().url);
    const bo = await (await createPhone().launch(options)).signIn(server().url);
    const boChat = bo.session.client.direct(ana.userId);
    await boChat.send({ text: { body: 'Before' } }).accepted;
    await Promise.all([waitForKeys(ana, 'ready'), waitForKeys(bo, 'ready')]);
    const enable = (): Promise<boolean> =>
      getKeys(bo)
        .enable(boChat.id)
        .then(
          () => true,
          // Ana's key packages are published just after her keys.
          (error: Error & { reason: string }) =>
            error.reason === 'KEYS_EXHAUSTED' ? false : Promise.reject(error),
        );
    await waitFor(enable, 'encryption to be turned on');
    await boChat.send({ text: { body: 'Secret' } }).accepted;
    const getChat = () => ana.session.client.conversation(boChat.id);
    await findRow(getChat(), 'Secret');
    return { ana, bo, boChat, getChat };
  }

  it('keeps a DM usable when the contact turns on encryption, also for files and search', async () => {
    const { ana, bo, boChat, getChat } = await startChat();
    await ana.launch(withSubtle());
    const body = `${'Long words 😀 '.repeat(40)}needle${' and more'.repeat(40)}`;
    const files = [await ana.attach(Buffer.from('pixels'))];
    const { sequence } = await getChat().send({ text: { body } }, { files }).accepted;
    const { file, place } = await findRow(boChat, body);
    assert.equal(String(await bo.download(file, place)), 'pixels');
    const stored = await bo.session.client.call('Messages.List', { ...place, sequence });
    assert.match(JSON.stringify(stored), /ciphertext/);

    const search = bo.session.client.search({ text: 'needle', in: boChat.id });
    const unsubscribe = search.subscribe(() => undefined);
    await waitFor(() => search.get().state !== 'searching', 'the search');
    assert.match(search.get().hits[0]?.snippet ?? search.get().state, /needle/);
    unsubscribe();

    getChat().remove((await findRow(getChat(), body)).row.key, 'all');
    await waitFor(() => !bo.hasOnDisk('pixels'), 'the removal of the decrypted file');
    for (const name of ['parley.db', 'parley-items.db'])
      assert.ok(ana.excludedFromBackup.has(join(ana.folder, name)), name);
  });

  for (const isWrapped of [true, false])
    it(`a scan of the phone finds ${isWrapped ? 'no private key' : 'private keys if they are not wrapped'}`, async () => {
      const privateKeys: Buffer[] = [];
      const options = withSubtle({
        async exportKey(format: 'jwk', key: Parameters<typeof subtle.exportKey>[1]) {
          if (key.type === 'private') {
            const { d = '' } = await subtle.exportKey('jwk', key);
            const pkcs8 = Buffer.from(await subtle.exportKey('pkcs8', key));
            privateKeys.push(Buffer.from(d, 'base64url'), pkcs8);
          }
          return subtle.exportKey(format, key);
        },
      });
      const e2ee = options.e2ee ?? assert.fail();
      const createUnwrapped = (): EndToEnd => {
        const keys = e2ee.create();
        const connect = keys.connect.bind(keys);
        keys.connect = (client) => connect(Object.assign(client, { loadWrappingKey: undefined }));
        return keys;
      };
      const unwrapped = { e2ee: { ...e2ee, create: createUnwrapped } };
      const { ana, getChat } = await startChat(options, isWrapped ? options : unwrapped);
      await getChat().send({ text: { body: 'Reply' } }).accepted;
      const secrets = [
        ...privateKeys,
        Buffer.from(findWrappingKey(ana) ?? assert.fail(), 'base64'),
      ];
      const found = secrets.filter((key) =>
        [
          key,
          key.toString('base64'),
          key.toString('base64url'),
          key.toString('hex'),
          key.join(),
        ].some((form) => ana.hasOnDisk(form)),
      );
      assert.ok(privateKeys.length > 20 && ana.hasOnDisk('Reply'));
      assert.equal(found.length === 0, isWrapped, `${found.length} keys`);
    });

  it('waits for unreadable secure storage, locks after the key is lost, and wipes the keys at sign-out', async () => {
    const { ana, boChat, getChat } = await startChat();
    const code = await getKeys(ana).newRecoveryCode();
    const wrappingKey = findWrappingKey(ana);
    ana.unreadable = /^parley\.keys\./;
    await assert.rejects(ana.launch(withSubtle()), /secure storage is unavailable: unlock/);
    ana.unreadable = undefined;
    await ana.launch(withSubtle());
    await waitForKeys(ana, 'ready');
    assert.equal(findWrappingKey(ana), wrappingKey);

    // A restored backup has the databases, but nothing from secure storage.
    await ana.quit();
    ana.secrets.clear();
    await (await ana.launch(withSubtle())).signIn(server().url, 'logIn');
    await waitForKeys(ana, 'locked');
    const queued = getChat().send({ text: { body: 'Queued' } });
    await getKeys(ana).recover(code);
    await queued.accepted;
    await Promise.all([findRow(getChat(), 'Secret'), findRow(boChat, 'Queued')]);

    await ana.account.signOut({ keepUnsent: true });
    await ana.signIn(server().url, 'logIn');
    await waitForKeys(ana, 'ready');
    await ana.account.signOut();
    assert.deepEqual([...ana.secrets.keys()], []);
    assert.deepEqual([ana.hasOnDisk('e2ee'), ana.hasOnDisk('Secret')], [false, false]);
  });

  it('does not start with a faulty WebCrypto, and names the algorithm', async () => {
    const phone = await (await createPhone().launch(withSubtle())).signIn(server().url);
    const zeros = (bytes: number) => async () => new ArrayBuffer(bytes);
    const ignoreOffset = (algorithm: 'SHA-256', bytes: Uint8Array<ArrayBuffer>) =>
      subtle.digest(algorithm, bytes.buffer);
    const faults: readonly (readonly [Methods, RegExp])[] = [
      [{ digest: ignoreOffset }, /SHA-256 failed its self-test \(it returned a wrong result\)/],
      [{ encrypt: zeros(76) }, /AES-128-GCM failed/],
      [{ sign: zeros(64) }, /Ed25519 failed/],
      [{ verify: async () => true }, /Ed25519 failed its self-test \(it accepted changed data\)/],
      [{ deriveBits: zeros(32) }, /X25519 failed/],
      [
        { generateKey: () => Promise.reject(new Error('not implemented')) },
        /Ed25519 failed its self-test \(not implemented\): update the WebCrypto package/,
      ],
    ];
    for (const [methods, message] of faults)
      await assert.rejects(phone.launch(withSubtle(methods)), message);
    assert.throws(() => nativeEncryption(undefined as never), /react-native-quick-crypto/);
  });
});
