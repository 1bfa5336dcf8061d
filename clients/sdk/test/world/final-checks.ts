/** After a simulation's last step, compares what each device can read and send with what it should. */
import { isDeepStrictEqual } from 'node:util';
import type { ConversationId, Message, UserId } from '../../src/protocol/contract.ts';
import type { E2eeDevice } from '../e2ee-device.ts';
import { decryptRecording } from '../e2ee-forensics.ts';
import { findRejection, isFrozen, isMessage, listHistory, type Log } from '../e2ee-log.ts';
import type { RecordedRow } from '../e2ee-server.ts';
import { addDevice, checkKeys, resetEncryption, verifyRecoveryState } from './account-actions.ts';
import { collectOwedCommits } from './key-boundaries.ts';
import type { Actor, SimulatedUser, World } from './world.ts';

/** The manual promises that an expired message is protected after this many days. */
const WINDOW_DAYS = 14;
/** One in this many users without a recovery key resets their encryption. The others link their new device. */
const RESET_OF = 2;

export async function verifyWorld(world: World, withForwardSecrecy: boolean): Promise<void> {
  const { users, random } = world;
  for (const device of world.devices) {
    device.isLossy = false;
    device.awayUntil = 0;
    device.port.online();
  }
  if (withForwardSecrecy) await verifyForwardSecrecy(world);
  for (const user of users)
    for (const device of user.devices) {
      await checkKeys(device);
      verifyRecoveryState({ world, user, device });
    }
  const resetting = users.filter(({ recovery }) => !recovery && random.below(RESET_OF) === 0);
  const newcomers: Actor[] = [];
  const admit = async (user: SimulatedUser, device: E2eeDevice): Promise<void> => {
    device.isLossy = false;
    newcomers.push({ world, user, device });
    await verifyHistory({ world, user, device });
  };
  for (const user of users) {
    const old = [...user.devices];
    // The new device reads first, because the others would put the secrets that it needs in the vault.
    if (!resetting.includes(user)) await admit(user, await addDevice(world, user, 'recovery'));
    for (const device of old) await verifyHistory({ world, user, device });
    await verifyOutsider(world, random.pick(old).clone());
  }
  for (const user of resetting) await admit(user, await resetEncryption(world, user));
  for (const log of world.server.logs.values()) await verifySending(world, log, newcomers);
  for (const { device } of newcomers) await verifyOutsider(world, device.clone());
  await verifyIntruders(world);
}

/** The device reads every message that the server shows and that was sent since the user's latest joining or reset. */
async function verifyHistory({ world, user, device }: Actor): Promise<void> {
  for (const log of world.listLogs(user)) {
    const from = Math.max(log.members.get(user.user) ?? 0, user.readsFrom.get(log.id) ?? 0);
    await verifyReader(world, device, log, from);
  }
}

async function verifyReader(
  world: World,
  device: E2eeDevice,
  log: Log,
  from: number,
): Promise<void> {
  const history = listHistory(log, device.parts.user);
  const rows = history.filter(({ sequence }) => sequence >= from);
  for (const [sequence, body] of await device.open(log.id, rows)) {
    const content = world.sent.get(`${log.id} ${sequence}`);
    if (content === undefined) continue;
    // An edit, a reaction or a pin is needed only as long as its message.
    const target = (content.edit ?? content.reaction ?? content.pin)?.target.sequence;
    if (target && !history.some((row) => row.sequence === target && !row.deleted)) continue;
    const where = `${device.parts.deviceId} of ${log.id} ${sequence} of ${log.rows.length}`;
    if (isDeepStrictEqual(body, content)) world.outcome.opened++;
    else world.outcome.faults.push(`${where} is closed`);
  }
}

/** Lifts every restriction that can be lifted. Each member's new device then sends, and all members' devices read. */
async function verifySending(world: World, log: Log, newcomers: readonly Actor[]): Promise<void> {
  if (log.encryption !== 'mls') return;
  log.isArchived = log.isBlocked = log.isAdminsOnly = false;
  for (const state of log.states.values()) state.isMuted = false;
  await collectOwedCommits(world, log);
  if (isFrozen(log)) return;
  const members = newcomers.filter(({ user }) => !findRejection(log, user.user, 'message'));
  // A device that was reset while the conversation accepted no commit repairs the group when it opens the chat.
  for (const { device } of members) await device.read(log.id);
  await world.turns.idle();
  const from = log.rows.length + 1;
  for (const { device } of members) await world.send(device, log.id);
  for (const device of members.flatMap(({ user }) => user.devices))
    await verifyReader(world, device, log, from);
}

/** Even with the server's help, a copy of a device opens nothing that was sent while its user was not a member. */
async function verifyOutsider(world: World, copy: E2eeDevice): Promise<void> {
  for (const id of world.server.logs.keys())
    await verifyClosed(world, copy, id, listRowsInAbsence(world, id, copy.parts.user));
  await copy.port.stop();
}

async function verifyIntruders(world: World): Promise<void> {
  for (const { device, closedFrom, code } of world.intruders) {
    if (code !== undefined) await device.recoverFromHistory(code);
    for (const [id, from] of closedFrom) {
      const rows = listRecorded(world, id).filter(({ sequence }) => sequence >= from);
      await verifyClosed(world, device, id, rows);
    }
  }
}

async function verifyClosed(
  world: World,
  device: E2eeDevice,
  id: ConversationId,
  rows: readonly Message[],
): Promise<void> {
  const messages = rows.filter(isMessage);
  if (messages.length === 0) return;
  for (const [sequence, body] of await device.open(id, messages))
    if (body === undefined) world.outcome.closed++;
    else world.outcome.faults.push(`${device.parts.deviceId} must not open ${id} ${sequence}`);
}

function listRowsInAbsence(world: World, id: ConversationId, user: UserId): Message[] {
  const log = world.server.logs.get(id);
  // No commit of a conversation has ever been encrypted for a user who was never a member.
  if (log?.kind !== 'group' || !log.states.has(user)) return [];
  let isMember = false;
  return listRecorded(world, id).filter(({ content: { created, member } = {} }) => {
    if (created?.userIds?.includes(user)) isMember = true;
    if (member?.userIds?.includes(user) && member.change !== 'role')
      isMember = member.change === 'added' || member.change === 'joined';
    return !isMember;
  });
}

function listRecorded(world: World, id: ConversationId): RecordedRow[] {
  return world.server.recorded.rows.filter((row) => row.id === id);
}

/** Skips the exceptions in the manual: shared secrets, postponed renewals, and the chats in `World.unprotected`. */
async function verifyForwardSecrecy(world: World): Promise<void> {
  const { logs, recorded, nowMs } = world.server;
  const formatSecret = ({ id, content }: RecordedRow): string =>
    `${id} ${content?.sealed?.mlsEpoch}`;
  const messages = recorded.rows.filter(({ content }) => content?.sealed?.kind === 'app');
  const needed = new Set(
    messages
      .filter(
        ({ timeMs = 0, content }) => timeMs + (content?.sealed?.expireAfterMs ?? Infinity) > nowMs,
      )
      .map(formatSecret),
  );
  const expired = messages.filter((row) => !needed.has(formatSecret(row)));
  const isProtected = (log: Log): boolean => !isFrozen(log) && !world.unprotected.has(log.id);
  await world.passDays(WINDOW_DAYS);
  await world.turns.idle();
  for (const { user, devices, recovery } of world.users) {
    if (recovery?.knownBy.size === 0) continue;
    for (const { id, members } of [...logs.values()].filter(isProtected)) {
      const rows = expired.filter((row) => row.id === id).map(({ sequence }) => sequence);
      for (const device of rows.length > 0 && members.has(user) ? devices : []) {
        const opened = await decryptRecording(device, id);
        const exposed = rows.filter((sequence) => opened.has(sequence));
        const where = `${device.parts.deviceId} opens expired ${id}`;
        world.outcome.forgotten += rows.length - exposed.length;
        world.outcome.faults.push(...exposed.map((sequence) => `${where} ${sequence}`));
      }
    }
  }
}
