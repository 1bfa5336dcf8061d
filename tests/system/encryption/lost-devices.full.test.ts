// @covers clients/sdk/src/e2ee clients/sdk/src/encrypted clients/sdk/src/internal/encryption services/accounts/identity/keys/pg-public-keys
// @no-rerun
/** A family loses devices in every order. Each step compares what the screens promise with what the user can later read. */
import assert from 'node:assert/strict';
import { followedThreads, openNotifications, openThread } from '@parley/sdk';
import {
  findLockedRecipients,
  type HistoryRisk,
  rotateKeys,
  unreadReplies,
} from '@parley/sdk/internal';
import { after, afterEach, before, describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';
import { FamilyDevice, PASSWORD } from './family-device.ts';

/** The server learns nothing when a device is cleared or closed. The user signs in again on a cleared one. */
const FATES = ['cleared', 'signed out', 'closed for good'] as const;
type Fate = (typeof FATES)[number] | 'removed';

const server = new ServerUnderTest({ env: { PARLEY_ENCRYPTION: 'on', PARLEY_RATE_LIMITS: 'off' } });
const started: FamilyDevice[] = [];
let families = 0;

/** Dad loses the devices, and Mum keeps writing to him in a DM and a group. */
class Family {
  readonly #number = ++families;
  mum!: FamilyDevice;
  chats: string[] = [];
  recoveryKey: string | undefined;
  /** Every message of each chat. */
  readonly history: string[] = [];
  /** Dad's devices that really have the keys. */
  readonly holders = new Set<FamilyDevice>();
  /** Dad's devices that lost the keys, but still have a session. */
  readonly ghosts = new Set<FamilyDevice>();

  /** Returns Dad's first device. */
  async start(): Promise<FamilyDevice> {
    this.mum = await this.#create('mum', 'tablet').start('signUp', 'ready');
    const phone = await this.#create('dad', 'phone').start('signUp', 'ready');
    this.holders.add(phone);
    const group = this.mum.client.encrypted?.createGroup({
      name: 'Family',
      members: [phone.userId],
    });
    this.chats = [this.mum.client.direct(phone.userId).id, group?.id ?? ''];
    await this.write(this.mum, 'dinner at six');
    await this.see(phone, this.history);
    await this.write(phone, 'on my way');
    return phone;
  }

  #create(user: string, name: string): FamilyDevice {
    const device = new FamilyDevice(server.url, `${user}${this.#number}`, name);
    started.push(device);
    return device;
  }

  signIn(name: string): Promise<FamilyDevice> {
    return this.#create('dad', name).start('logIn', 'locked');
  }

  async link(name: string, from: FamilyDevice): Promise<FamilyDevice> {
    const device = await this.signIn(name);
    await device.linkFrom(from);
    await this.see(device, this.history);
    this.holders.add(device);
    return device;
  }

  async write(from: FamilyDevice, text: string): Promise<void> {
    for (const id of this.chats) await from.send(id, text);
    this.history.push(text);
  }

  async see(device: FamilyDevice, lines: readonly string[]): Promise<void> {
    for (const id of this.chats) await device.see(id, lines);
  }

  /** Waits until Mum's chats warn about Dad, or stop warning. */
  async expectWarning(expected: 'none' | 'locked' | 'stranded'): Promise<void> {
    const { client } = this.mum;
    for (const id of this.chats)
      await waitFor(async () => {
        const [dad] = await findLockedRecipients(client, client.conversation(id));
        return expected === (dad === undefined ? 'none' : dad.isStranded ? 'stranded' : 'locked');
      }, `the sender's warning to be ${expected}`);
  }

  /** The list names every device that has the keys, and never one that is known not to have them. */
  async expectNamed(on: FamilyDevice): Promise<void> {
    const named = await on.listNamed();
    const expected = [...this.holders, ...this.ghosts].filter((each) => each !== on);
    assert.deepEqual(named.map(({ name }) => name).sort(), expected.map(({ name }) => name).sort());
    assert.ok(named.every(({ lastUsedMs }) => lastUsedMs > 0));
  }

  /** Returns what the screen said before the loss, and the device on which Dad signs in next. */
  async lose(device: FamilyDevice, fate: Fate): Promise<[HistoryRisk, FamilyDevice]> {
    await this.expectNamed(device);
    // Nothing can warn of a cleared or closed device, so the promise is the recovery key or the reminder to create one.
    let promise: HistoryRisk = device.e2ee.state.get().hasRecovery ? 'needs-key' : 'needs-device';
    this.holders.delete(device);
    if (fate === 'signed out') {
      promise = await device.assess('sign-out');
      await device.signOut();
      return [promise, await device.start('logIn', 'locked')];
    }
    if (fate === 'removed') await this.#remove(device);
    else this.ghosts.add(device);
    await device.client.stop();
    return [promise, await this.signIn(fate === 'cleared' ? device.name : `new ${device.name}`)];
  }

  async #remove({ name }: FamilyDevice): Promise<void> {
    const [other] = this.holders;
    const id = (await other?.listNamed())?.find((each) => each.name === name)?.deviceId;
    assert.ok(other && id);
    assert.equal(await other.assess([id]), this.recoveryKey ? 'none' : 'only-here');
    await other.client.devices.remove(id);
    await rotateKeys(other.e2ee, { getItem: () => null, setItem() {}, removeItem() {} }, '', [id]);
    // The key was created on the phone, so the chat list asks for a new one.
    const isInvalid = other.e2ee.state.get().recoveryProblem === 'invalidated';
    assert.equal(isInvalid, this.recoveryKey !== undefined && name === 'phone');
    if (isInvalid) this.recoveryKey = await other.e2ee.newRecoveryCode();
  }

  /** Checks a locked device's screens, takes the best way that they offer, and returns whether the history came back. */
  async unlock(device: FamilyDevice): Promise<boolean> {
    await this.write(this.mum, `are you there ${this.history.length}`);
    await this.see(device, ['[locked]']);
    await this.expectNamed(device);
    assert.equal(device.e2ee.state.get().hasRecovery, this.recoveryKey !== undefined);
    assert.equal((await device.search('dinner')).incompleteBecause, 'locked');
    const [holder] = this.holders;
    const replies = this.chats.map((id) =>
      device.client.conversation(id).send({ text: { body: 'call me' } }),
    );
    for (const { state } of replies)
      await waitFor(
        () => JSON.stringify(state.get()).includes('FEATURE_DISABLED'),
        'the reason for waiting',
      );
    const { client } = this.mum;
    const warning = await findLockedRecipients(client, client.conversation(this.chats[1] ?? ''));
    assert.equal(warning.length, 1);
    if (holder || this.recoveryKey) assert.equal(warning[0]?.isStranded, false);

    if (holder) await device.linkFrom(holder);
    else if (this.recoveryKey) await device.e2ee.recover(this.recoveryKey);
    else await device.e2ee.beginAnew();
    await Promise.all(replies.map(({ accepted }) => accepted));
    this.history.push('call me');
    await this.write(this.mum, 'welcome back');
    await this.see(this.mum, this.history);
    await this.expectWarning('none');

    const wasReset = device.e2ee.state.get().wasReset === true;
    await this.see(device, wasReset ? ['[reset]', 'call me', 'welcome back'] : this.history);
    await waitFor(async () => {
      const { hits, incomplete, incompleteBecause } = await device.search('dinner');
      if (!incomplete) assert.equal(hits.length, this.chats.length);
      return wasReset ? incompleteBecause === 'unavailable' : !incomplete;
    }, 'the search to settle');
    if (wasReset) this.ghosts.clear();
    await this.expectNamed(device);
    return !wasReset;
  }
}

async function loseBoth(
  order: readonly Fate[],
  isPhoneFirst: boolean,
  hasKey: boolean,
): Promise<void> {
  const family = new Family();
  const phone = await family.start();
  const devices = [phone, await family.link('laptop', phone)];
  if (hasKey) family.recoveryKey = await phone.e2ee.newRecoveryCode();
  for (const [i, device] of (isPhoneFirst ? devices : devices.toReversed()).entries()) {
    const fate = order[i] ?? 'cleared';
    const [promise, next] = await family.lose(device, fate);
    const isNamed = family.holders.size + family.ghosts.size > 0;
    const warning = isNamed || fate !== 'signed out' ? 'needs-device' : 'lost';
    assert.equal(promise, hasKey ? 'needs-key' : warning);
    const isKept =
      promise === 'needs-key' || (promise === 'needs-device' && family.holders.size > 0);
    assert.equal(await family.unlock(next), isKept, `the screen said ${promise}`);
    // The next loss must not be able to rely on this device.
    await next.signOut();
  }
}

async function fill(family: Family, count: number): Promise<string> {
  const [id = ''] = family.chats;
  await Promise.all(Array.from({ length: count }, (_, i) => family.mum.send(id, `old ${i}`)));
  return id;
}

describe('a family that loses devices', () => {
  before(() => server.start());
  afterEach(() => Promise.all(started.splice(0).map(({ client }) => client?.stop())));
  after(() => server.remove());

  for (const first of [...FATES, 'removed'] as const)
    for (const hasKey of [false, true])
      it(`gets accurate warnings if one is ${first} and then the other is lost, ${hasKey ? 'with' : 'without'} a recovery key`, async () => {
        await Promise.all(
          FATES.flatMap((second) =>
            [true, false].map((isPhoneFirst) =>
              loseBoth([first, second], isPhoneFirst, hasKey).catch((cause: unknown) => {
                const which = isPhoneFirst ? 'phone' : 'laptop';
                throw new Error(`${which} ${first}, the other ${second}: ${String(cause)}`, {
                  cause,
                });
              }),
            ),
          ),
        );
      });

  it('keeps the recovery key through a password change after the browser that created it was cleared', async () => {
    const family = new Family();
    let device = await family.start();
    const code = await device.e2ee.newRecoveryCode();
    const clearAndRecover = async (): Promise<void> => {
      await device.client.stop();
      device = await family.signIn('phone');
      await device.e2ee.recover(code);
    };
    await clearAndRecover();
    await device.auth.changePassword({ oldPassword: PASSWORD, newPassword: PASSWORD });
    await device.e2ee.removeOtherDevices();
    assert.deepEqual(device.e2ee.state.get(), { phase: 'ready', hasRecovery: true });
    await family.write(family.mum, 'after the change');
    await clearAndRecover();
    await family.see(device, family.history);
  });

  it('warns the sender when the recipient has signed out of the only device', async () => {
    const family = new Family();
    const phone = await family.start();
    await family.expectWarning('none');
    await phone.signOut();
    await family.expectWarning('stranded');
  });

  it('keeps the history if an unlinked device signs out the linked one, which then signs in again', async () => {
    const family = new Family();
    const phone = await family.start();
    const laptop = await family.signIn('laptop');
    await family.see(laptop, ['[locked]']);
    assert.equal(await laptop.assess('others'), 'needs-device');
    await laptop.auth.changePassword({ oldPassword: PASSWORD, newPassword: PASSWORD });
    await phone.client.stop();
    assert.deepEqual(await laptop.listNamed(), []);
    await phone.start('logIn', 'ready');
    await waitFor(async () => (await laptop.listNamed()).length === 1, 'the phone to be listed');
    await laptop.linkFrom(phone);
    await family.see(laptop, family.history);
  });

  it('sends no new keys to the former IDs of a removed device, and keeps a device whose former ID is removed', async () => {
    const family = new Family();
    const phone = await family.start();
    const [stolen, tablet] = [await family.link('stolen', phone), await family.link('pad', phone)];
    const outdated = await tablet.getId();
    for (const device of [stolen, stolen, tablet]) await device.signInWithNewId();
    const removed = [await stolen.getId(), outdated];
    for (const id of removed) await phone.client.devices.remove(id);
    await phone.e2ee.changeKeys(removed);
    assert.deepEqual(
      (await phone.e2ee.keyHolders()).toSorted(),
      [await phone.getId(), await tablet.getId()].toSorted(),
    );
    await family.write(phone, 'after the theft');
    await family.see(tablet, family.history);
  });

  it('locks a running device whose keys were reset, instead of letting it take over a new group', async () => {
    const family = new Family();
    const phone = await family.start();
    const laptop = await family.signIn('laptop');
    await laptop.e2ee.beginAnew();
    await laptop.client.stop();
    const group = family.mum.client.encrypted?.createGroup({
      name: 'Trip',
      members: [phone.userId],
    });
    await family.mum.send(group?.id ?? '', 'tickets');
    await phone.see(group?.id ?? '', ['[locked]']);
    assert.equal(await phone.assess('sign-out'), 'local-copy');
    await laptop.client.start();
    await laptop.see(group?.id ?? '', ['tickets']);
  });

  it('shows a long lost history as one line, at either end of the timeline', async () => {
    const family = new Family();
    await (await family.start()).client.stop();
    const id = await fill(family, 450);
    const laptop = await family.signIn('laptop');
    await laptop.e2ee.beginAnew();
    await family.mum.send(id, 'new');
    await laptop.see(id, ['[reset]', 'new']);
    const timeline = laptop.open(id);
    for (let page = 0; page < 12; page++) await timeline.more('older');
    assert.deepEqual(laptop.readLines(timeline), ['[reset]', 'new']);
    await timeline.moveTo({ sequence: 3 });
    await waitFor(() => timeline.get().loading === undefined, 'the jump');
    await timeline.more('newer');
    assert.deepEqual(laptop.readLines(timeline), ['[reset]', 'new']);
  });

  it('counts no unread reply in a thread that a reset has hidden', async () => {
    const family = new Family();
    const phone = await family.start();
    const [id = ''] = family.chats;
    const root = await phone.client.conversation(id).send({ text: { body: 'root' } }).accepted;
    await phone.client.stop();
    const thread = openThread(family.mum.client.conversation(id), root.sequence);
    const reply = thread.send({ text: { body: 'lost' } });
    await reply.accepted;
    const { client, e2ee } = await family.signIn('laptop');
    const [replies, notifications] = [unreadReplies(client), openNotifications(client)];
    const stops = [replies, notifications.activity].map((each) => each.subscribe(() => undefined));
    const count = (): number[] => [
      replies.get().length,
      followedThreads(client).get().unreadThreads,
      notifications.activity.get().items.filter(({ isUnread }) => isUnread).length,
    ];
    const expectUnread = (wanted: number): Promise<unknown> =>
      waitFor(
        () => count().every((each) => each === wanted),
        () => `${wanted} unread in the list, Threads and Activity, not ${count().join()}`,
      );
    await expectUnread(1);
    await e2ee.beginAnew();
    await expectUnread(0);
    await waitFor(() => 'undecrypted' in reply.state.get(), 'the warning to the sender');
    await thread.send({ text: { body: 'readable' } }).accepted;
    await expectUnread(1);
    for (const stop of stops) stop();
    notifications.close();
  });

  it('never reports a complete search while a recovered device is still decrypting', async () => {
    const family = new Family();
    const code = await (await family.start()).e2ee.newRecoveryCode();
    await fill(family, 250);
    const laptop = await family.signIn('laptop');
    await laptop.e2ee.recover(code);
    const found = await waitFor(async () => {
      const result = await laptop.search('dinner');
      return !result.incomplete && result;
    }, 'a complete search');
    assert.equal(found.hits.length, family.chats.length);
  });
});
