// @gate
// @group sdk
/** Tests attacks by a server that tries to read messages and by an attacker who holds old keys. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { createRandom } from '../../test/random.ts';
import type { E2eeDevice } from '../../test/e2ee-device.ts';
import type { AnyRequest } from '../../test/e2ee-server.ts';
import { SeededScheduler } from '../../test/scheduler.ts';
import { NOTES, DM, readTexts, E2eeFixture } from '../../test/e2ee-fixture.ts';
import { ANA, BO, CY } from '../../test/client-fixture.ts';
import { fromBase64, toBase64 } from '../media/bytes.ts';
import type { UserId } from '../protocol/contract.ts';
import { ClientError } from '../protocol/errors.ts';
import {
  toAccount as accountIn,
  readDeviceKey,
  encryptHandover,
  type Secrets,
} from './device-keys.ts';
import { type Account, Groups } from './group.ts';
import { randomBytes } from './suite.ts';

const END_MS = Date.now() + 3_600_000;
/** All pending work finishes within this many calls and timers. */
const TURNS = 300;

interface ChatFixture {
  readonly fixture: E2eeFixture;
  readonly ana: E2eeDevice;
  readonly bo: E2eeDevice;
  /** The attacker's `Groups` instance. */
  readonly groups: Groups;
}

/** Runs the test with deterministic scheduling. */
function withChat(test: (chat: ChatFixture) => Promise<void>): () => Promise<void> {
  const turns = new SeededScheduler(createRandom(1));
  return () => turns.run(async () => test(await setUpChat(new E2eeFixture(turns))));
}

async function setUpChat(fixture: E2eeFixture): Promise<ChatFixture> {
  const [ana, bo] = [
    await fixture.startReadyDevice(ANA, 'a1'),
    await fixture.startReadyDevice(BO, 'b1'),
  ];
  await bo.write(DM, 'Hello');
  assert.deepEqual(await readTexts(ana), ['Hello']);
  return { fixture, ana, bo, groups: await Groups.open() };
}

function settleDevice(device: E2eeDevice): Promise<void> {
  let turn = 0;
  return device.until(() => turn++ === TURNS);
}

/** Makes the server return a different key package for Bo. */
function swapPackage(fixture: E2eeFixture, open: Uint8Array): void {
  const call = fixture.server.call.bind(fixture.server);
  fixture.server.call = (user: UserId, device: string, method: string, request: AnyRequest) =>
    method === 'Keys.Claim'
      ? { packages: [{ userId: BO, package: toBase64(open) }] }
      : call(user, device, method, request);
}

describe('an eavesdropping server', () => {
  it(
    'cannot give its own keys to a device, whether the device has keys or is waiting for them',
    withChat(async ({ fixture, ana, groups }) => {
      const phone = await fixture.startDevice(ANA, 'a2');
      const { code } = await phone.e2ee.link();
      const { publicKey, privateKey } = await groups.createAccount(ANA);
      const vaultKeys = [{ number: 9, key: toBase64(randomBytes(32)) }];
      const secrets = {
        publicKey: toBase64(publicKey),
        privateKey: toBase64(privateKey),
        vaultKeys,
      };
      const vault = fixture.server.vaults.get(ANA);
      for (const deviceId of ['a1', 'a2']) {
        const shown = fromBase64(vault?.get(`device/${deviceId}`)?.sealed ?? '');
        const device = { userId: ANA, deviceId };
        const sealed = await encryptHandover(device, readDeviceKey(shown), secrets, groups.suite);
        vault?.set(`keys/${deviceId}`, { version: 9, sealed: toBase64(sealed) });
      }
      const request = { accountKey: secrets.publicKey, replace: true };
      fixture.server.call(ANA, 'a1', 'Keys.Put', request);
      for (const device of [ana, phone]) {
        device.port.online();
        await settleDevice(device);
        assert.equal(device.e2ee.state.get().phase, 'locked');
      }
      // The server also cannot swap in another key for the pending device.
      const other = await groups.suite.hpke.generateKeyPair();
      const key = await groups.suite.hpke.exportPublicKey(other.publicKey);
      const entry = fromBase64(vault?.get('device/a2')?.sealed ?? '');
      entry.set(key);
      vault?.set('device/a2', { version: 9, sealed: toBase64(entry) });
      fixture.server.call(ANA, 'a1', 'Keys.Put', {
        ...request,
        accountKey: await getAccountKey(ana),
      });
      ana.port.online();
      await ana.until(() => ana.isReady);
      await assert.rejects(ana.e2ee.approve(code), { reason: 'BAD_FIELD' });
    }),
  );

  it(
    'cannot revive a secret for a removed device by replaying its commit',
    withChat(async ({ fixture, ana, bo }) => {
      const phone = await fixture.linkDevice(BO, 'b2', bo);
      const thief = phone.clone();
      phone.isRemoved = true;
      fixture.server.removeDevice(BO, 'b2');
      await bo.e2ee.changeKeys();
      assert.deepEqual(fixture.getKinds(), ['commit', 'app', 'commit']);
      await ana.read(DM);
      fixture.replayRow(1);
      await ana.write(DM, 'a secret');
      assert.deepEqual((await readTexts(bo)).at(-1), 'a secret');
      assert.deepEqual((await readTexts(thief)).at(-1), undefined);
    }),
  );

  it(
    'cannot keep reading through a device that was removed while its account was not in the group',
    withChat(async ({ fixture, ana, bo }) => {
      const log = fixture.server.createGroup(1, [ANA, BO]);
      await ana.write(log.id, 'Hello');
      const phone = await fixture.linkDevice(BO, 'b2', bo);
      await phone.read(log.id);
      fixture.server.changeMembers(log, BO, 'removed');
      const thief = phone.clone();
      phone.isRemoved = true;
      fixture.server.removeDevice(BO, 'b2');
      await bo.e2ee.changeKeys();
      fixture.server.changeMembers(log, BO, 'added');
      await ana.write(log.id, 'a secret');
      assert.deepEqual((await readTexts(bo, log.id)).at(-1), 'a secret');
      assert.deepEqual((await readTexts(thief, log.id)).at(-1), undefined);
    }),
  );

  it(
    'cannot replay a commit that it previously rejected, to benefit a device that has since been removed',
    withChat(async ({ fixture, ana }) => {
      const { server } = fixture;
      const call = server.call.bind(server);
      let refused: AnyRequest | undefined;
      server.call = (user, device, method, request) => {
        if (method !== 'Messages.Send' || refused !== undefined)
          return call(user, device, method, request);
        refused = request;
        throw new ClientError('BACKEND_UNAVAILABLE', 'so it says');
      };
      await ana.write(NOTES, 'to myself');
      const phone = await fixture.linkDevice(ANA, 'a2', ana);
      await phone.read(NOTES);
      const thief = phone.clone();
      phone.isRemoved = true;
      server.removeDevice(ANA, 'a2');
      await ana.e2ee.changeKeys();
      const { body = {}, clientMessageId = '' } = refused ?? {};
      const mlsEpoch = server.logs.get(NOTES)?.mlsEpoch ?? 0;
      const content = { sealed: { ...body.sealed, mlsEpoch } };
      fixture.appendRow({ timeMs: 1, senderUserId: ANA, clientMessageId, content }, NOTES);
      await ana.write(NOTES, 'a secret');
      assert.deepEqual((await readTexts(ana, NOTES)).at(-1), 'a secret');
      assert.deepEqual((await readTexts(thief, NOTES)).at(-1), undefined);
    }),
  );

  it(
    'cannot force encryption with older keys by withholding the latest commit',
    withChat(async ({ fixture, ana, bo }) => {
      await bo.e2ee.changeKeys();
      await ana.read(DM);
      const { server } = fixture;
      const resource = server.getResource.bind(server);
      server.getResource = (id, user) => {
        const now = resource(id, user);
        return now && { ...now, mlsEpoch: 1, mlsCommit: 1 };
      };
      await ana.read(DM);
      await ana.write(DM, 'a secret');
      assert.equal(server.logs.get(DM)?.rows.at(-1)?.content?.sealed?.mlsEpoch, 3);
    }),
  );

  it(
    'cannot replay a message under the same keys or after newer ones',
    withChat(async ({ fixture, ana, bo }) => {
      fixture.replayRow(2);
      assert.deepEqual(await readTexts(ana), ['Hello', undefined]);
      await bo.e2ee.changeKeys();
      fixture.replayRow(2);
      ana.restart();
      await ana.start();
      assert.deepEqual((await readTexts(ana)).at(-1), undefined);
    }),
  );

  for (const [what, who, chain] of [
    ['bring somebody into the conversation of two', CY, `${DM}/x`],
    ['pass off a group of elsewhere', BO, 'cnv_elsewhere/x'],
  ] as const)
    it(
      `cannot ${what}`,
      withChat(async ({ fixture, ana, groups }) => {
        const answer = fixture.server.call(CY, '', 'Keys.Claim', { userIds: [ANA] }) as {
          packages: { package: string }[];
        };
        const add = [fromBase64(answer.packages[0]?.package ?? '')];
        const id = new TextEncoder().encode(chain);
        const { welcome } = await groups.create(
          await groups.createAccount(who),
          id,
          add,
          `${DM}|1`,
        );
        const sealed = { scheme: 'parley.mls', version: 1, kind: 'commit' as const, mlsEpoch: 1 };
        const content = { sealed: { ...sealed, ciphertext: toBase64(welcome) } };
        fixture.appendRow({ timeMs: 1, senderUserId: BO, clientMessageId: 'forged', content });
        await ana.write(DM, 'a secret');
        assert.deepEqual(fixture.getKinds(), ['commit', 'app', 'commit', 'commit', 'app']);
      }),
    );

  it(
    'cannot substitute another user’s key package, and a package with a different key is reported, even in a new conversation',
    withChat(async ({ fixture, ana, groups }) => {
      const { id } = fixture.server.createGroup(1, [ANA, BO]);
      const cy = await groups.createPackage(await groups.createAccount(CY), END_MS);
      swapPackage(fixture, cy.open);
      const sealing = { key: 'k', refusal: 'STALE_MLS_EPOCH' as const };
      const content = { message: { text: { body: 'a secret' } } };
      const sealed = async (): Promise<unknown> => ana.port.seal(id, content, sealing);
      await assert.rejects(sealed(), { reason: 'KEYS_EXHAUSTED' });
      const forged = await groups.createPackage(await groups.createAccount(BO), END_MS);
      swapPackage(fixture, forged.open);
      await sealed();
      assert.deepEqual(
        [...(await ana.read(id)).values()],
        [{ secured: { began: true, changed: [BO], added: [BO] } }],
      );
    }),
  );
});

describe('a forged key for a verified user', () => {
  for (const [time, shiftMs] of [
    ['backdates', -86_400_000],
    ['postdates', 86_400_000],
  ] as const)
    it(
      `is reported and unverified in the group, even if the server ${time} the commit`,
      withChat(async ({ fixture, ana, groups }) => {
        await ana.e2ee.setVerified(BO, true);
        const verified = await ana.e2ee.safetyNumber(BO);
        swapPackage(
          fixture,
          (await groups.createPackage(await groups.createAccount(BO), END_MS)).open,
        );
        fixture.server.nowMs += shiftMs;
        for (const number of [1, 2]) {
          const { id, rows } = fixture.server.createGroup(number, [ANA, BO]);
          await ana.write(id, 'a secret');
          // The row's timestamp may differ from the one in the acknowledgement.
          rows.splice(0, rows.length, ...rows.map((row) => ({ ...row, timeMs: 1 })));
          const [first] = (await ana.read(id)).values();
          assert.deepEqual(first?.secured?.changed, [BO]);
          const shown = await ana.e2ee.safetyNumber(BO, id);
          assert.notEqual(shown?.digits, verified?.digits);
          assert.equal(shown?.isVerified, false);
        }
      }),
    );
});

describe('a key that a user has replaced', () => {
  it(
    'causes one notice in each existing conversation, and none in a new one',
    withChat(async ({ fixture, ana, bo }) => {
      const changes = async (id: string): Promise<unknown[]> =>
        [...(await ana.read(id)).values()].flatMap((body) => body?.secured?.changed ?? []);
      await bo.e2ee.beginAnew();
      await ana.read(DM);
      assert.deepEqual(await changes(DM), [BO]);
      const { id } = fixture.server.createGroup(1, [ANA, BO]);
      await ana.write(id, 'hello');
      assert.deepEqual(await changes(id), []);
    }),
  );
});

describe('abandoned keys', () => {
  it(
    'are reported if a server brings them back, and have a different safety number',
    withChat(async ({ fixture, ana, bo, groups }) => {
      const account = await loadAccount(bo);
      await bo.e2ee.beginAnew();
      await ana.read(DM);
      const compared = await ana.e2ee.safetyNumber(BO);
      assert.equal(compared?.digits, (await bo.e2ee.safetyNumber(ANA))?.digits);
      await ana.e2ee.setVerified(BO, true);
      const former = await groups.createPackage(account, END_MS);
      swapPackage(fixture, former.open);
      const { id } = fixture.server.createGroup(1, [ANA, BO]);
      await ana.write(id, 'a secret');
      const [begin] = (await ana.read(id)).values();
      assert.deepEqual(begin, { secured: { began: true, changed: [BO], added: [BO] } });
      assert.deepEqual(await ana.e2ee.safetyNumber(BO), { ...compared, isVerified: true });
      // A commit that no one can process also causes Ana to reset the direct conversation.
      const sealed = { scheme: 'parley.mls', version: 1, kind: 'commit' as const, mlsEpoch: 1 };
      const content = { sealed: { ...sealed, previous: 1, ciphertext: toBase64(randomBytes(9)) } };
      fixture.appendRow({ timeMs: 1, senderUserId: BO, clientMessageId: 'garbage', content });
      await ana.write(DM, 'another');
      const shown = await ana.e2ee.safetyNumber(BO);
      assert.notEqual(shown?.digits, compared?.digits);
      assert.equal(shown?.isVerified, false);
    }),
  );
});

describe('a member who sends a commit that no one can process', () => {
  it(
    'does not prevent other members from sending',
    withChat(async ({ fixture, ana, bo }) => {
      const sealed = { scheme: 'parley.mls', version: 1, kind: 'commit' as const, mlsEpoch: 1 };
      const content = {
        sealed: { ...sealed, previous: 1, ciphertext: toBase64(randomBytes(500)) },
      };
      fixture.appendRow({ timeMs: 1, senderUserId: BO, clientMessageId: 'garbage', content });
      await ana.write(DM, 'still here');
      assert.deepEqual(await readTexts(bo), ['Hello', 'still here']);
    }),
  );
});

async function getAccountKey(device: E2eeDevice): Promise<string> {
  return toBase64((await loadAccount(device)).publicKey);
}

async function loadAccount(device: E2eeDevice): Promise<Account> {
  const kept = device.storage.get('e2ee/account')?.value as { readonly secrets: Secrets };
  return accountIn(device.parts.user, kept.secrets);
}
