/** The actions on conversations, their settings and their members. Each is taken by someone who is allowed to. */
import { DAY_MS } from '../../src/e2ee/key-upkeep.ts';
import type { UserId } from '../../src/protocol/contract.ts';
import { getReason } from '../../src/protocol/errors.ts';
import { findRejection, getState, isFrozen, type Log } from '../e2ee-log.ts';
import { collectOwedCommits } from './key-boundaries.ts';
import { write } from './message-actions.ts';
import type { Actor, World } from './world.ts';

const TIMER_DAYS = [0, 1, 1, 7, 365];
const KEEP_DAYS = [0, 1, 1, 7];

/** Runs the action on one of the user's groups that is not closed, if there is any. */
export function withGroup(act: (log: Log, actor: Actor) => unknown): (actor: Actor) => unknown {
  return (actor) => {
    const { world, user } = actor;
    const groups = world
      .listLogs(user)
      .filter(({ id, kind, isClosed }) => kind === 'group' && !isClosed && !world.groupDms.has(id));
    return groups.length > 0 && act(world.random.pick(groups), actor);
  };
}

/** The creator's group has each other user with a probability of one half, so that some can join later. */
export function createGroup({ world, user }: Actor, encryption: Log['encryption']): Log {
  const { server, random, users } = world;
  const others = users.filter((each) => each !== user && random.below(2) === 0);
  const log = server.createGroup(
    world.nextNumber(),
    [user, ...others].map((each) => each.user),
  );
  log.encryption = encryption;
  log.timerMs = random.pick(TIMER_DAYS) * DAY_MS;
  return log;
}

/** A group DM starts unencrypted. Opening it again brings back those who left. */
export async function openGroupDm(actor: Actor): Promise<void> {
  const { server, groupDms, users } = actor.world;
  const known = server.logs.get([...groupDms].at(-1) ?? '');
  if (known !== undefined && users.every(({ user }) => known.states.has(user))) {
    for (const { user } of users)
      if (!known.members.has(user)) server.changeMembers(known, user, 'added');
    return;
  }
  const log = server.createGroup(
    actor.world.nextNumber(),
    users.map(({ user }) => user),
  );
  log.encryption = 'none';
  groupDms.add(log.id);
  await encrypt(log, actor);
}

export async function turnOnEncryption(actor: Actor): Promise<void> {
  const isPlain = (log: Log): boolean => log.encryption === 'none' && !isFrozen(log);
  const log = actor.world.listLogs(actor.user).find(isPlain) ?? createGroup(actor, 'none');
  await actor.world.send(actor.device, log.id);
  await encrypt(log, actor);
}

async function encrypt({ id }: Log, { world, device }: Actor): Promise<void> {
  await device
    .retry(() => device.e2ee.enable(id))
    .catch((error: unknown) => {
      world.outcome.faults.push(
        `${device.parts.deviceId} cannot encrypt ${id}: ${getReason(error)}`,
      );
    });
}

/** Applies the settings, and appends the row that announces them. */
export async function update(
  log: Log,
  { world, user }: Actor,
  settings: Partial<Log>,
): Promise<void> {
  Object.assign(log, settings);
  world.server.announce(log, user.user, { update: { fields: Object.keys(settings) } });
  if (isFrozen(log)) world.unprotected.add(log.id);
  await collectOwedCommits(world, log);
}

export async function setTimer(log: Log, actor: Actor): Promise<void> {
  if (isFrozen(log)) return;
  await update(log, actor, { timerMs: actor.world.random.pick(TIMER_DAYS) * DAY_MS });
  // Members see the row that announces a timer at once.
  for (const device of actor.world.devices)
    if (device.awayUntil <= actor.world.step) device.refresh(log.id);
}

export function setRetention(log: Log, actor: Actor): Promise<void> {
  actor.world.unprotected.add(log.id);
  return update(log, actor, { keepMs: actor.world.random.pick(KEEP_DAYS) * DAY_MS });
}

/** Blocks a peer, or unblocks a blocked one. */
export async function block({ world, user }: Actor): Promise<void> {
  const dms = world
    .listLogs(user)
    .filter(({ kind, members }) => kind === 'direct' && members.size > 1);
  if (dms.length === 0) return;
  const log = dms.find(({ isBlocked }) => isBlocked) ?? world.random.pick(dms);
  log.isBlocked = !log.isBlocked;
  world.unprotected.add(log.id);
  await collectOwedCommits(world, log);
}

/** The rows are erased, and every member leaves. */
export function deleteConversation(log: Log, actor: Actor): void {
  for (const { sequence } of log.rows) actor.world.server.erase(log, sequence);
  log.members.clear();
  log.isClosed = true;
  createGroup(actor, 'mls');
}

/** Adds a user to a group that lacks one. In half of the cases, another member writes first after that. */
export async function admit(world: World, change: 'added' | 'joined'): Promise<void> {
  const { server, random, users } = world;
  const vacancies = [...server.logs.values()]
    .filter((log) => log.kind === 'group' && !isFrozen(log) && !world.groupDms.has(log.id))
    .flatMap((log) => users.map(({ user }) => ({ log, user })))
    .filter(({ log, user }) => !log.members.has(user) && !log.states.get(user)?.isBanned);
  if (vacancies.length === 0) return;
  const { log, user } = random.pick(vacancies);
  const writer = users.find((each) => findRejection(log, each.user, 'message') === undefined);
  server.changeMembers(log, user, change);
  if (writer !== undefined && random.below(2) === 0)
    await world.send(world.pickActor(writer).device, log.id);
}

/** The last member stays. */
export function dismiss(
  log: Log,
  { world }: Actor,
  user: UserId,
  change: 'removed' | 'left',
): void {
  if (log.members.size < 2) return;
  world.server.changeMembers(log, user, change);
  world.unprotected.add(log.id);
}

export function removeMember(log: Log, actor: Actor): void {
  dismiss(log, actor, pickMember(log, actor), 'removed');
}

export function leave(log: Log, actor: Actor): void {
  if (log.kind === 'group') dismiss(log, actor, actor.user.user, 'left');
}

export function setRole(log: Log, actor: Actor): void {
  const user = pickMember(log, actor);
  const state = getState(log, user);
  if (state.role === 'owner') return;
  state.role = state.role === 'admin' ? 'member' : 'admin';
  const member = { userIds: [user], change: 'role', role: state.role } as const;
  actor.world.server.announce(log, actor.user.user, { member });
}

/** Lifts a ban if there is one. */
export function ban(log: Log, actor: Actor): void {
  const banned = [...log.states.values()].find(({ isBanned }) => isBanned);
  if (banned !== undefined) banned.isBanned = false;
  else if (log.members.size > 1) {
    const user = pickMember(log, actor);
    getState(log, user).isBanned = true;
    dismiss(log, actor, user, 'removed');
  }
}

export function muteMember(log: Log, actor: Actor): void {
  const state = getState(log, pickMember(log, actor));
  state.isMuted = !state.isMuted;
}

/** The messages and membership changes after the backup are lost. Every device then reconnects. */
export async function backUpAndRestore({ world }: Actor): Promise<void> {
  const { server, turns, random, sent } = world;
  await turns.idle();
  const restore = server.backup();
  const sentCount = sent.size;
  const recordedCount = server.recorded.rows.length;
  for (let writes = random.below(4); writes > 0; writes--) {
    const actor = world.pickActor();
    if (random.below(2) === 0) await admit(world, 'added');
    else withGroup(removeMember)(actor);
    await write(actor);
  }
  await turns.idle();
  restore();
  server.recorded.rows.length = recordedCount;
  for (const key of [...sent.keys()].slice(sentCount)) sent.delete(key);
  for (const device of world.devices) {
    device.restart();
    device.refreshAll();
    await device.start();
  }
}

function pickMember({ members }: Log, { world }: Actor): UserId {
  return world.random.pick([...members.keys()]);
}
