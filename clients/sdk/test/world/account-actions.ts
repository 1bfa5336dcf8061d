/** The actions on accounts, devices and keys. */
import { readRecoveryId } from '../../src/e2ee/recovery-entry.ts';
import { fromBase64 } from '../../src/media/bytes.ts';
import { DAY_MS } from '../../src/e2ee/key-upkeep.ts';
import { ClientError, getReason } from '../../src/protocol/errors.ts';
import type { E2eeDevice } from '../e2ee-device.ts';
import { isMessage } from '../e2ee-log.ts';
import { markBoundary } from './key-boundaries.ts';
import { write } from './message-actions.ts';
import type { Actor, KeyBoundary, SimulatedUser, World } from './world.ts';

/** How a locked device gets keys. It falls back to another way if the preferred one is unavailable. */
type Unlocking = 'link' | 'recovery';

/** A removed device, paired with the attacker's copy. */
type StolenDevice = readonly [E2eeDevice, E2eeDevice];

const INTERRUPTED_OF = 5;
const OFFLINE_STEPS_MAX = 25;
const OFFLINE_MS_MAX: number = 120 * DAY_MS;

export async function addDevice(
  world: World,
  user: SimulatedUser,
  prefers: Unlocking = 'link',
): Promise<E2eeDevice> {
  const device = await world.signIn(user);
  await unlock({ world, user, device }, prefers);
  return device;
}

async function unlock({ world, user, device }: Actor, prefers: Unlocking): Promise<void> {
  const other = user.devices.find((each) => each !== device && each.isReady);
  const { recovery } = user;
  if (other !== undefined && !(prefers === 'recovery' && recovery)) {
    const { code, linked } = await device.retry(() => device.e2ee.link());
    await other.retry(() => other.e2ee.approve(code));
    await linked;
    world.outcome.added++;
  } else if (recovery !== undefined) {
    await device.retry(() => device.e2ee.recover(recovery.code));
    recovery.knownBy.add(device);
    world.outcome.restored++;
  } else await beginAnew({ world, user, device });
  await device.until(() => device.isReady);
}

async function beginAnew({ world, user, device }: Actor): Promise<void> {
  await device.retry(() => device.e2ee.beginAnew());
  world.outcome.reset++;
  user.readsFrom = markBoundary(world, device);
}

/** The user has lost all their devices, and does not have the recovery key at hand. */
export async function resetEncryption(world: World, user: SimulatedUser): Promise<E2eeDevice> {
  await world.turns.idle();
  const stolen = await disconnect(user.devices.splice(0));
  for (const [{ parts }] of stolen) world.server.removeDevice(user.user, parts.deviceId);
  const device = await world.signIn(user);
  await beginAnew({ world, user, device });
  await device.until(() => device.isReady);
  lockOut(
    world,
    stolen.map(([, copy]) => copy),
    user.readsFrom,
    user.recovery?.code,
  );
  if (user.recovery !== undefined) user.isKeyInvalid = true;
  delete user.recovery;
  return device;
}

export async function createRecoveryKey({ world, user, device }: Actor): Promise<void> {
  // A rotation in the background stores the former key again, so count the keys and not the writes.
  const countStored = (): number => {
    const entries = world.server.recoveryHistory.get(user.user) ?? [];
    return new Set(entries.map((entry) => readRecoveryId(fromBase64(entry)))).size;
  };
  await checkKeys(device);
  const storedBefore = countStored();
  const former = user.recovery;
  if (world.random.below(INTERRUPTED_OF) === 0)
    device.onHandled = (_, { name }) => {
      if (name === 'recovery') throw new ClientError('COMMIT_UNKNOWN', 'the response was lost');
    };
  // A user does not always try again after an error.
  const code = await device.e2ee.newRecoveryCode().catch((error: unknown) => {
    if (!(error instanceof ClientError)) throw error;
  });
  device.onHandled = undefined;
  if (typeof code === 'string') {
    user.recovery = { code, knownBy: new Set([device]), seenBy: [] };
    user.isKeyInvalid = false;
  } else if (countStored() > storedBefore) {
    delete user.recovery;
    user.isKeyInvalid = true;
    world.outcome.interrupted++;
  }
  // Publishes the key's record if that request was lost.
  await checkKeys(device);
  if (former !== undefined && former !== user.recovery && former.seenBy.length > 0) {
    // Replacing a key that a removed device knew rotates the keys.
    await world.turns.idle();
    lockOut(world, former.seenBy, markBoundary(world, device), former.code);
  }
  verifyRecoveryState({ world, user, device });
}

export function goOffline({ world, device }: Actor): void {
  device.awayUntil = world.step + world.random.below(OFFLINE_STEPS_MAX);
  world.server.advance(world.random.below(OFFLINE_MS_MAX));
}

export async function restartDevice(device: E2eeDevice): Promise<void> {
  device.restart();
  await device.start();
}

export async function loseStorage(actor: Actor, prefers: Unlocking): Promise<void> {
  const { world, user, device } = actor;
  device.storage.clear();
  world.owed = world.owed.filter((owed) => owed.device !== device);
  user.recovery?.knownBy.delete(device);
  await restartDevice(device);
  if (!device.isReady) await unlock(actor, prefers);
}

export async function removeDevice({ world, user, device }: Actor): Promise<void> {
  const other = user.devices.find((each) => each !== device);
  if (other === undefined) {
    await addDevice(world, user);
    return;
  }
  user.devices.splice(user.devices.indexOf(device), 1);
  world.outcome.removed++;
  const stolen = await disconnect([device]);
  world.server.removeDevice(user.user, device.parts.deviceId);
  await other.retry(() => other.e2ee.changeKeys());
  recordRotation({ world, user, device: other }, stolen);
  // Other users learn about the new keys within an hour.
  for (const each of user.devices) each.port.online();
}

/** Removes the other devices. */
export async function changePassword(actor: Actor): Promise<void> {
  const { world, user, device } = actor;
  await world.turns.idle();
  await checkKeys(device);
  const others = user.devices.splice(0, Infinity, device).filter((each) => each !== device);
  const stolen = await disconnect(others);
  world.server.resetPassword(user.user, device.parts.deviceId);
  await device.retry(() => device.e2ee.removeOtherDevices());
  recordRotation(actor, stolen);
}

/** Removes every device. The user then signs in on the same device, or recovers on a new one. */
export async function resetPassword({ world, user, device }: Actor): Promise<void> {
  const { server } = world;
  world.outcome.passwordResets++;
  const isSame = user.recovery === undefined || world.random.below(3) > 0;
  // The device must have the latest keys, because the reset deletes any that are waiting for it.
  await world.turns.idle();
  await checkKeys(device);
  const former = await disconnect(user.devices.splice(0));
  const stolen = former.filter(([each]) => !isSame || each !== device);
  server.resetPassword(user.user);
  const next = isSame ? device.signInAgain(world.newDeviceId(user)) : await addDevice(world, user);
  if (isSame) {
    user.devices.push(next);
    if (user.recovery?.knownBy.delete(device)) user.recovery.knownBy.add(next);
    await next.start();
  }
  await next.until(() => !server.vaults.get(user.user)?.has('rotate'));
  // The device then commits in every conversation.
  await world.turns.idle();
  recordRotation({ world, user, device: next }, stolen);
}

/** The user's devices are disconnected while others write, and keep their storage. */
export async function disableUser({ world, user }: Actor): Promise<void> {
  await world.turns.idle();
  for (const device of user.devices) await device.port.stop();
  for (const other of world.users) if (other !== user) await write(world.pickActor(other));
  for (const device of user.devices) await restartDevice(device);
}

/** Another user then signs up, so that the world does not empty. */
export async function eraseUser({ world, user }: Actor, withMessages: boolean): Promise<void> {
  const { server } = world;
  await world.turns.idle();
  const stolen = await disconnect(user.devices);
  world.users.splice(world.users.indexOf(user), 1);
  for (const log of withMessages ? server.logs.values() : [])
    for (const row of log.rows.filter((each) => each.senderUserId === user.user && isMessage(each)))
      server.deleteMessage(log, user.user, row.sequence);
  const closedFrom = new Map(world.listLogs(user).map(({ id, rows }) => [id, rows.length + 1]));
  server.eraseUser(user.user);
  lockOut(
    world,
    stolen.map(([, copy]) => copy),
    closedFrom,
  );
  await world.signUp();
}

async function disconnect(devices: readonly E2eeDevice[]): Promise<StolenDevice[]> {
  const stolen = devices.map((device) => [device, device.clone()] as const);
  for (const device of devices) {
    device.isRemoved = true;
    await device.port.stop();
  }
  return stolen;
}

/** Call this after the actor's device has rotated the keys. */
function recordRotation(actor: Actor, removed: readonly StolenDevice[]): void {
  const { world, user } = actor;
  const { recovery } = user;
  const closedFrom = markBoundary(world, actor.device);
  for (const [device, copy] of removed) {
    if (recovery?.knownBy.delete(device)) recovery.seenBy.push(copy.clone());
    lockOut(world, [copy], closedFrom);
  }
  if (recovery === undefined) return;
  // A key that only removed devices knew could have been planted by one of them.
  const survives = recovery.knownBy.size > 0;
  world.outcome[survives ? 'survived' : 'invalidated']++;
  if (!survives) {
    lockOut(world, recovery.seenBy, closedFrom, recovery.code);
    delete user.recovery;
    user.isKeyInvalid = true;
  }
  verifyRecoveryState(actor);
}

/** From the boundary on, these copies must decrypt nothing, even with the code. */
function lockOut(
  world: World,
  copies: readonly E2eeDevice[],
  closedFrom: KeyBoundary,
  code?: string,
): void {
  for (const device of copies) world.intruders.push({ device, closedFrom, code });
}

export function verifyRecoveryState({ world, user, device }: Actor): void {
  const { hasRecovery, recoveryProblem } = device.e2ee.state.get();
  const expected = user.isKeyInvalid ? 'invalidated' : undefined;
  if (hasRecovery !== (user.recovery !== undefined) || recoveryProblem !== expected)
    world.outcome.faults.push(
      `${device.parts.deviceId} reports hasRecovery ${hasRecovery} and ${recoveryProblem}`,
    );
}

/** Waits for a complete check of the vault, which `approve` runs before it rejects an unknown code. */
export async function checkKeys(device: E2eeDevice): Promise<void> {
  await device
    .retry(() => device.e2ee.approve(device.e2ee.newLinkCode()))
    .catch((error: unknown) => {
      if (getReason(error) !== 'BAD_FIELD') throw error;
    });
}
