/** Actions on an account, its devices and its keys. */
import assert from 'node:assert/strict';
import type { ActionName } from '../../../../clients/sdk/test/conversation-actions.ts';
import { waitFor } from '../../../../core/testing/wait-for.ts';
import type { Action } from './action.ts';
import { recordDeletion, recordLeave, recordReset } from './chat-model.ts';
import type { WorldDevice } from './world-device.ts';
import type { Person, World } from './world.ts';

const DEVICES_MAX = 3;

function byPerson(
  isAllowed: (person: Person, world: World) => boolean,
  run: (world: World, person: Person) => Promise<unknown>,
): Action {
  return async (world) => {
    const allowed = world.people.filter((each) => isAllowed(each, world));
    const subject = allowed.find(({ name }) => name === world.subject);
    const person = subject && world.chance(0.6) ? subject : world.pick(allowed);
    if (person === undefined) return false;
    world.note(person.name);
    const known = new Set(person.devices);
    await run(world, person);
    const added = person.devices.find((device) => !known.has(device));
    if (added && world.chance(0.6)) await tryNewDevice(world, person, added);
    return true;
  };
}

/** A later commit can hide that a new device lacks a key, so some devices are checked at once. */
async function tryNewDevice(world: World, { name }: Person, device: WorldDevice): Promise<void> {
  for (const chat of world.model.chats) {
    if (!chat.members.has(name)) continue;
    const senders = world.listSenders(chat, await world.fetchState(chat));
    const other = world.pick(senders.filter((each) => each !== name));
    if (other !== undefined) await world.send(chat, await world.getActor(chat, other));
    await world.checkHistory(chat, name, device);
    if (senders.includes(name)) await world.send(chat, await world.getActor(chat, name, device));
  }
}

const anyone = (): boolean => true;
const hasRoom = ({ devices }: Person): boolean => devices.length < DEVICES_MAX;

/** Signs in on a new device, and unlocks it with the recovery key or from another device. */
export async function addDevice(
  world: World,
  person: Person,
  how: 'link' | 'recover',
): Promise<WorldDevice> {
  const device = await world.signIn(person);
  world.note(`${how} ${device.name}`);
  if (how === 'recover') await device.e2ee.recover(person.recoveryKey ?? assert.fail());
  else {
    const { code, linked } = await device.e2ee.link();
    await (await world.useDevice(person)).e2ee.approve(code);
    await linked;
  }
  person.devices.push(device);
  return device;
}

/** The user never uses these devices again. */
async function abandonDevices(person: Person, devices: readonly WorldDevice[]): Promise<void> {
  person.devices = person.devices.filter((each) => !devices.includes(each));
  await Promise.all(devices.map((device) => device.stop()));
}

async function resetEncryption(world: World, person: Person): Promise<void> {
  await abandonDevices(person, person.devices);
  const device = await world.signIn(person);
  world.note(`reset on ${device.name}`);
  await device.e2ee.beginAnew();
  person.devices = [device];
  person.recoveryKey = undefined;
  for (const chat of world.model.chats) recordReset(chat, person.name);
}

/** A saved recovery key must keep working, unless the device that changed the keys reports otherwise. */
function checkRecoveryKey(world: World, person: Person, { e2ee }: WorldDevice): void {
  if (e2ee.state.get().recoveryProblem !== 'invalidated') return;
  world.note('(recovery key invalidated)');
  person.recoveryKey = undefined;
}

async function signInEverywhere(world: World, person: Person): Promise<void> {
  for (const device of person.devices) await world.signInAgain(person, device);
}

/** A new user takes the place of the erased user. */
function erase(
  run: (world: World, person: Person, hasMessages: boolean) => Promise<unknown>,
): Action {
  return byPerson(
    (_, world) => world.canSignUp,
    async (world, person) => {
      const { name, userId } = person;
      const hasMessages = world.chance(0.6);
      world.note(hasMessages ? 'with messages' : 'without messages');
      await run(world, person, hasMessages);
      await waitFor(
        async () => (await world.server.admin.getErasure({ user: userId })).state !== 'erasing',
        `the erasure of ${name}`,
      );
      await abandonDevices(person, person.devices);
      world.people = world.people.filter((each) => each !== person);
      const { model } = world;
      model.blocks = model.blocks.filter((pair) => !pair.includes(name));
      for (const chat of model.chats) {
        recordLeave(chat, name);
        chat.banned.delete(name);
        chat.muted.delete(name);
        for (const message of chat.messages)
          if (hasMessages && message.sender === name) recordDeletion(message);
      }
      model.chats = model.chats.filter(({ members }) => members.size > 0);
      await world.signUp();
    },
  );
}

/** These actions leave the account's sessions and keys as they are. */
export const DEVICE_ACTIONS = {
  restartDevice: byPerson(anyone, async (world, { devices }) => world.pick(devices)?.start()),
  goOffline: byPerson(
    ({ devices }) => devices.some(({ isOnline }) => isOnline),
    async (world, person) => {
      const device = await world.useDevice(person);
      world.note(device.name);
      await device.stop();
    },
  ),
} satisfies Partial<Record<ActionName, Action>>;

export const ACCOUNT_ACTIONS = {
  linkDevice: byPerson(hasRoom, (world, person) => addDevice(world, person, 'link')),
  recoverDevice: byPerson(
    (person) => hasRoom(person) && person.recoveryKey !== undefined,
    (world, person) => addDevice(world, person, 'recover'),
  ),
  resetEncryption: byPerson(anyone, resetEncryption),
  createRecoveryKey: byPerson(anyone, async (world, person) => {
    person.recoveryKey = await (await world.useDevice(person)).e2ee.newRecoveryCode();
  }),
  removeDevice: byPerson(
    ({ devices }) => devices.length > 1,
    async (world, person) => {
      const device = await world.useDevice(person);
      const removed = world.pick(person.devices.filter((each) => each !== device)) ?? assert.fail();
      world.note(`${device.name} removes ${removed.name}`);
      const id = await removed.getId();
      await device.client.devices.remove(id);
      await device.e2ee.changeKeys([id]);
      await abandonDevices(person, [removed]);
      checkRecoveryKey(world, person, device);
    },
  ),
  /** The user signs out of a spare device, or the operator ends all of the user's sessions. */
  signOut: byPerson(anyone, async (world, person) => {
    if (person.devices.length > 1) {
      const device = await world.useDevice(person);
      world.note(device.name);
      await device.client.signOut(true);
      await device.auth.signOut();
      return abandonDevices(person, [device]);
    }
    await world.server.admin.endSessions({ user: person.userId });
    return signInEverywhere(world, person);
  }),
  changePassword: byPerson(anyone, async (world, person) => {
    const device = await world.useDevice(person);
    const newPassword = world.label('another long password ');
    world.note(device.name);
    await device.auth.changePassword({ oldPassword: person.password, newPassword });
    person.password = newPassword;
    await device.e2ee.removeOtherDevices();
    await abandonDevices(
      person,
      person.devices.filter((each) => each !== device),
    );
    checkRecoveryKey(world, person, device);
  }),
  resetPassword: byPerson(anyone, async (world, person) => {
    const [device = assert.fail(), ...others] = world.shuffle(person.devices);
    world.note(device.name);
    person.password = world.label('another long password ');
    await world.server.admin.resetPassword({ user: person.userId, password: person.password });
    await abandonDevices(person, others);
    await world.signInAgain(person, device);
    await waitFor(async () => {
      const { entries = [] } = await device.client.call<{ entries?: { name: string }[] }>(
        'Keys.GetVault',
        { prefix: 'rotate' },
      );
      return entries.length === 0;
    }, `${device.name} to rotate the keys`);
    checkRecoveryKey(world, person, device);
  }),
  /** The user takes the best way back that is left. */
  loseStorage: byPerson(anyone, async (world, person) => {
    await abandonDevices(person, world.shuffle(person.devices).slice(0, 1));
    if (person.recoveryKey !== undefined) return addDevice(world, person, 'recover');
    return person.devices.length > 0
      ? addDevice(world, person, 'link')
      : resetEncryption(world, person);
  }),
  disableUser: byPerson(anyone, async (world, person) => {
    await world.server.admin.disableUser({ user: person.userId });
    await world.server.admin.enableUser({ user: person.userId });
    await signInEverywhere(world, person);
  }),
  eraseUser: erase(async (world, { name, userId }, messages) => {
    const { admin } = world.server;
    if (!messages || world.chance(0.7)) return admin.eraseUser({ user: userId, messages });
    world.note('as a spammer');
    const { model } = world;
    model.chats = model.chats.filter(
      ({ kind, founders }) => kind !== 'group' || founders[0] !== name,
    );
    return admin.removeSpammer({ user: userId });
  }),
  deleteAccount: erase(async (world, person, hasMessages) => {
    const { auth } = await world.useDevice(person);
    await auth.deleteAccount({
      password: person.password,
      messages: hasMessages ? 'delete' : 'keep',
    });
  }),
} satisfies Partial<Record<ActionName, Action>>;
