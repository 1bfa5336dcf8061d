/** How the simulation performs each action, and how often it draws it. */
import type { ActionName } from '../conversation-actions.ts';
import { getState, type Log } from '../e2ee-log.ts';
import * as accounts from './account-actions.ts';
import * as changes from './conversation-changes.ts';
import { withGroup } from './conversation-changes.ts';
import * as messages from './message-actions.ts';
import { sendAbout, withLog, withMessage } from './message-actions.ts';
import type { Action, Actor } from './world.ts';

/** Races and attacks, which are not a user's choice. */
type Mishap = 'writeAtOnce' | 'takeOverTab' | 'repeatCommit';

/** An action that changes nothing that the simulated server returns to a device. Only `--real` performs it. */
const INVISIBLE: Action = [0, () => undefined];
const DAYS_MAX = 4;

export const ACTIONS: Readonly<Record<ActionName | Mishap, Action>> = {
  send: [40, messages.write],
  read: [10, messages.read],
  edit: [2, withMessage('own', messages.edit)],
  react: [2, sendAbout((sequence) => ({ reaction: { target: { sequence }, emoji: '👍' } }))],
  pin: [1, sendAbout((sequence) => ({ pin: { target: { sequence } } }))],
  replyInThread: [
    2,
    sendAbout((threadRoot) => ({ message: { text: { body: 'A reply' }, threadRoot } })),
  ],
  followThread: INVISIBLE,
  deleteForEveryone: [
    3,
    withMessage('own', ({ log, row: { sequence } }, { world, device }) =>
      world.send(device, log.id, { delete: { target: { sequence } } }),
    ),
  ],
  markRead: [
    5,
    (actor) => {
      for (const log of actor.world.listLogs(actor.user)) messages.markRead(log, actor);
    },
  ],

  clearHistory: [6, withLog(messages.clearHistory)],
  deleteForMe: [2, withMessage('any', messages.deleteForMe)],
  muteOrArchive: [1, withLog((log, { user }) => (getState(log, user.user).isArchived = true))],
  block: [3, changes.block],

  createGroup: [1, (actor) => changes.createGroup(actor, 'mls')],
  openGroupDm: [2, changes.openGroupDm],
  turnOnEncryption: [1, changes.turnOnEncryption],
  rename: [
    2,
    withGroup(({ id }, { world, device }) =>
      world.send(device, id, { update: { fields: ['name'], name: `${world.nextNumber()}` } }),
    ),
  ],
  setHistory: [
    3,
    withGroup((log, actor) =>
      changes.update(log, actor, { showsAllHistory: !log.showsAllHistory }),
    ),
  ],
  setPermissions: [
    2,
    withGroup((log, actor) => changes.update(log, actor, { isAdminsOnly: !log.isAdminsOnly })),
  ],
  setTimer: [5, withLog(changes.setTimer)],
  setRetention: [4, withLog(changes.setRetention)],
  archiveGroup: [
    2,
    withGroup((log, actor) => changes.update(log, actor, { isArchived: !log.isArchived })),
  ],
  close: [1, withGroup((log, actor) => changes.update(log, actor, { isClosed: true }))],
  closeAndReopen: [1, withGroup(closeAndReopen)],
  deleteConversation: [1, withGroup(changes.deleteConversation)],

  addMember: [7, ({ world }) => changes.admit(world, 'added')],
  removeMember: [3, withGroup(changes.removeMember)],
  leave: [3, withLog(changes.leave)],
  joinByLink: [7, ({ world }) => changes.admit(world, 'joined')],
  setRole: [1, withGroup(changes.setRole)],

  moderateMessage: [
    2,
    withMessage('any', ({ log, row }, { world, user }) =>
      world.server.deleteMessage(log, user.user, row.sequence),
    ),
  ],
  moderateMember: [1, withGroup(changes.removeMember)],
  ban: [1, withGroup(changes.ban)],
  muteMember: [1, withGroup(changes.muteMember)],
  hold: INVISIBLE,
  disableUser: [1, accounts.disableUser],
  eraseUser: [1, (actor) => accounts.eraseUser(actor, true)],
  deleteAccount: [1, (actor) => accounts.eraseUser(actor, false)],
  backUpAndRestore: [2, changes.backUpAndRestore],

  linkDevice: [2, ({ world, user }) => accounts.addDevice(world, user)],
  recoverDevice: [2, ({ world, user }) => accounts.addDevice(world, user, 'recovery')],
  resetEncryption: [3, ({ world, user }) => accounts.resetEncryption(world, user)],
  createRecoveryKey: [11, accounts.createRecoveryKey],
  removeDevice: [5, accounts.removeDevice],
  // Signing out deletes the device's data.
  signOut: [2, (actor) => accounts.loseStorage(actor, 'recovery')],
  changePassword: [2, accounts.changePassword],
  resetPassword: [3, accounts.resetPassword],
  restartDevice: [5, ({ device }) => accounts.restartDevice(device)],
  loseStorage: [3, (actor) => accounts.loseStorage(actor, 'link')],

  goOffline: [4, accounts.goOffline],
  passTime: [8, ({ world }) => world.passDays(1 + world.random.below(DAYS_MAX))],

  writeAtOnce: [12, writeAtOnce],
  takeOverTab: [3, (actor) => actor.device.takeOver(messages.write(actor))],
  repeatCommit: [3, withLog(messages.repeatCommit)],
};

async function writeAtOnce(actor: Actor): Promise<void> {
  const { world } = actor;
  const writing = Array.from({ length: 3 }, () => messages.write(world.pickActor()));
  const dice = world.random.below(6);
  if (dice === 0) withGroup(changes.removeMember)(actor);
  if (dice === 1) writing.push(changes.admit(world, 'added'));
  await Promise.all(writing);
}

/** A member removes a device while the conversation is closed. */
async function closeAndReopen(log: Log, actor: Actor): Promise<void> {
  await changes.update(log, actor, { isClosed: true });
  await accounts.removeDevice(actor);
  await changes.update(log, actor, { isClosed: false });
}
