/** Tests the real encryption code inside a client, with its outbox and its standby. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import {
  ANA,
  BO,
  ClientFixture,
  CY,
  messages,
  type TestDevice,
  type TestDeviceOptions,
  textContent,
} from '../../test/client-fixture.ts';
import { DM, E2eeFixture } from '../../test/e2ee-fixture.ts';
import type { AnyRequest } from '../../test/e2ee-server.ts';
import { lazyEndToEnd } from '../lazy-e2ee.ts';
import { endToEnd } from './end-to-end.ts';
import { PACKAGES_MAX } from './key-upkeep.ts';

const TURNS_MAX = 20_000;

class BrowserFixture extends ClientFixture {
  readonly keys = new E2eeFixture();
  /** Every frame that the server has received, as JSON. */
  received = '';
  hasCheckedBo = false;

  constructor(feature: 'encryption' | 'optionalEncryption') {
    super();
    this.server.features = [feature];
    this.server.onRequest = (frame) => {
      this.received += JSON.stringify(frame);
      const { method = '', request } = frame.call ?? {};
      if (!/^(Keys\.|Auth\.ListSessions)/.test(method)) return undefined;
      this.hasCheckedBo ||= (request as AnyRequest).userIds?.includes(BO) === true;
      const result = this.keys.server.call(ANA, 'browser', method, request as AnyRequest) as {
        readonly accounts?: object[];
      };
      // With a full supply of key packages, the client creates none.
      const accounts = result.accounts?.map((each) => ({ ...each, packages: PACKAGES_MAX }));
      return { result: { ...result, ...(accounts && { accounts }) } };
    };
  }

  startBrowser(options: TestDeviceOptions): Promise<TestDevice> {
    this.keys.server.devices.get(ANA)?.add('browser');
    return this.startDevice(ANA, { ...options, deviceId: 'browser' });
  }

  async until(isSo: () => boolean): Promise<void> {
    for (let turn = 0; !isSo(); turn++) {
      assert.ok(turn < TURNS_MAX, `never true: ${isSo.toString()}`);
      await this.advance(10);
    }
  }
}

/** Ana's browser is not linked. Bo has keys, and Cy has none. */
async function startLockedBrowser(): Promise<TestDevice & { readonly fixture: BrowserFixture }> {
  const fixture = new BrowserFixture('encryption');
  await fixture.keys.startReadyDevice(ANA, 'phone');
  await fixture.keys.startReadyDevice(BO, 'b1');
  const e2ee = endToEnd();
  const browser = await fixture.startBrowser({ e2ee });
  await fixture.until(() => e2ee.state.get().phase === 'locked');
  return { fixture, ...browser };
}

describe('a message that an unlinked device holds', () => {
  for (const change of ['the peer is no longer ready', 'the peer starts in plaintext'] as const)
    it(`is sent in plaintext only on request if ${change} before a reload`, async () => {
      const { fixture, client, store } = await startLockedBrowser();
      client.direct(BO).send(textContent('secret 1'));
      await fixture.until(() => fixture.hasCheckedBo);
      await fixture.advance(500);
      // This one is written offline, so only its position shows that it is held.
      fixture.server.isUp = false;
      for (const connection of [...fixture.server.connections]) connection.disconnect();
      await fixture.advance(100);
      client.direct(BO).send(textContent('secret 2'));
      await fixture.advance(100);
      await client.stop();
      fixture.server.isUp = true;
      if (change === 'the peer is no longer ready') fixture.keys.server.devices.get(BO)?.add('b2');
      else fixture.server.postMessage(fixture.server.direct(ANA, BO), BO, 'Hello');

      const again = await fixture.startBrowser({ store, e2ee: endToEnd() });
      const timeline = again.client.direct(BO).timeline();
      const listRefs = () => messages(timeline).flatMap(({ pending }) => pending ?? []);
      const countFailed = () =>
        listRefs().filter(({ state }) => state.get().is === 'FAILED').length;
      await fixture.until(() => fixture.received.includes('secret') || countFailed() === 2);
      assert.equal(fixture.received.includes('secret'), false);
      const [first = assert.fail()] = listRefs();
      assert.deepEqual(first.state.get(), {
        is: 'FAILED',
        reason: 'ENCRYPTION_MISMATCH',
        retryable: false,
        metadata: { cause: 'not_encrypted' },
      });
      first.retry();
      await fixture.until(() => fixture.received.includes('secret 1'));
      assert.equal(fixture.received.includes('secret 2'), false);
      await again.client.stop();
    });

  it('does not delay a message to another conversation', async () => {
    const { fixture, client } = await startLockedBrowser();
    fixture.server.isUp = false;
    for (const connection of [...fixture.server.connections]) connection.disconnect();
    await fixture.advance(100);
    client.direct(BO).send(textContent('secret'));
    const other = client.direct(CY).send(textContent('Hello'));
    await fixture.advance(100);
    fixture.server.isUp = true;
    await fixture.until(() => other.state.get().is === 'SENT');
    assert.equal(fixture.server.conversations.has(DM), false);
    await client.stop();
  });
});

describe('a message to a user without key packages', () => {
  it('reports why it waits, as do the messages behind it', async () => {
    const fixture = new BrowserFixture('encryption');
    const { server } = fixture.keys;
    // SDKs up to 0.5.0 publish the account key before its key packages.
    server.call(BO, 'b1', 'Keys.Put', { accountKey: 'AAAA' } as AnyRequest);
    const answer = fixture.server.onRequest;
    fixture.server.onRequest = (frame, connection) =>
      frame.call?.method === 'Keys.Claim'
        ? { error: { reason: 'KEYS_EXHAUSTED', retryAfterMs: 60_000, metadata: { userId: BO } } }
        : answer?.(frame, connection);
    const e2ee = endToEnd({ packagesMax: 9 });
    const { client } = await fixture.startBrowser({ e2ee });
    await fixture.until(() => e2ee.state.get().phase === 'ready');
    const waiting = { is: 'SENDING', step: 'queued', waitReason: 'KEYS_EXHAUSTED', waitUserId: BO };
    const first = client.direct(BO).send(textContent('secret 1'));
    await fixture.until(() => 'waitReason' in first.state.get());
    const second = client.direct(BO).send(textContent('secret 2'));
    await fixture.advance(10);
    assert.deepEqual([first.state.get(), second.state.get()], [waiting, waiting]);
    assert.equal(fixture.received.includes('secret'), false);
    await client.stop();
  });
});

describe('the standby', () => {
  for (const recoveryProblem of [undefined, 'invalidated'] as const)
    it(`${recoveryProblem ? 'loads the code to report' : 'loads no code without'} an invalidated recovery key`, async () => {
      const fixture = new BrowserFixture('optionalEncryption');
      const create = () => endToEnd({ replaceUnusedKeys: true });
      const { client, store } = await fixture.startBrowser({ e2ee: create() });
      await fixture.until(() => fixture.keys.server.vaults.get(ANA)?.has('unused') === true);
      await client.stop();
      if (recoveryProblem)
        fixture.keys.server.vaults.get(ANA)?.set('recovery-key', { version: 1, sealed: 'AQ==' });
      let isLoaded = false;
      const e2ee = lazyEndToEnd(async () => {
        isLoaded = true;
        return create();
      });
      const again = await fixture.startBrowser({ store, e2ee });
      let isChecked = false;
      await Promise.all([
        e2ee.loadIfNeeded().then(() => (isChecked = true)),
        import('./standby.ts').then(() => fixture.until(() => isChecked)),
      ]);
      assert.equal(isLoaded, recoveryProblem !== undefined);
      await fixture.until(() => {
        const state = e2ee.state.get();
        return state.phase === 'ready' && state.recoveryProblem === recoveryProblem;
      });
      await again.client.stop();
    });
});
