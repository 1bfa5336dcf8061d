/** The actions on messages, and on a member's own view of a conversation. */
import type { Body, Message } from '../../src/protocol/contract.ts';
import {
  findRejection,
  getState,
  isCommit,
  isMessage,
  listHistory,
  type Log,
} from '../e2ee-log.ts';
import type { Actor } from './world.ts';

interface Target {
  readonly log: Log;
  readonly row: Message;
}

export async function write({ world, user, device }: Actor): Promise<void> {
  await world.send(device, world.pickConversation(user));
}

export async function read({ world, user, device }: Actor): Promise<void> {
  await device.read(world.pickConversation(user));
}

/** Runs the action on one of the user's conversations that has messages, if there is any. */
export function withLog(act: (log: Log, actor: Actor) => unknown): (actor: Actor) => unknown {
  return (actor) => {
    const logs = actor.world.listLogs(actor.user).filter(({ rows }) => rows.length > 1);
    return logs.length > 0 && act(actor.world.random.pick(logs), actor);
  };
}

/** Runs the action on a message that the user can see, if there is any. */
export function withMessage(
  author: 'own' | 'any',
  act: (target: Target, actor: Actor) => unknown,
): (actor: Actor) => unknown {
  return (actor) => {
    const { world, user } = actor;
    const targets = world.listLogs(user).flatMap((log) =>
      listHistory(log, user.user)
        .filter((row) => isMessage(row) && row.content?.sealed?.countable === true)
        .filter((row) => author === 'any' || row.senderUserId === user.user)
        .map((row) => ({ log, row })),
    );
    return targets.length > 0 && act(world.random.pick(targets), actor);
  };
}

/** Returns an action that sends a row about any message. */
export function sendAbout(build: (sequence: number) => Body): (actor: Actor) => unknown {
  return withMessage('any', ({ log, row }, { world, device }) =>
    world.send(device, log.id, build(row.sequence)),
  );
}

/** An edit expires with its message. */
export async function edit({ log, row }: Target, { world, device }: Actor): Promise<void> {
  const { sequence, timeMs = 0, content } = row;
  const lifetimeMs = content?.sealed?.expireAfterMs;
  const message = { text: { body: `${world.nextNumber()}` } };
  const leftMs = lifetimeMs && timeMs + lifetimeMs - world.server.nowMs;
  await world.send(device, log.id, { edit: { target: { sequence }, message } }, leftMs);
}

export function markRead(log: Log, { user }: Actor): void {
  getState(log, user.user).readThrough = log.rows.length;
}

export function clearHistory(log: Log, actor: Actor): void {
  markRead(log, actor);
  getState(log, actor.user.user).clearedThrough = log.rows.length;
  actor.world.unprotected.add(log.id);
}

export function deleteForMe({ log, row }: Target, { world, user }: Actor): void {
  getState(log, user.user).hidden.add(row.sequence);
  world.unprotected.add(log.id);
}

/** A member replays an earlier commit from this or another conversation. With the server's help, a removed member could do the same. */
export function repeatCommit(log: Log, { world, user: { user } }: Actor): void {
  const { server, random } = world;
  const commits = [...server.logs.values()].flatMap(({ rows }) => rows.filter(isCommit));
  if (commits.length === 0 || log.encryption === 'none' || findRejection(log, user, 'commit'))
    return;
  const sealed = random.pick(commits).content?.sealed;
  const previous = random.pick([0, sealed?.previous ?? 0, log.mlsCommit]);
  const body = { sealed: { ...sealed, previous, mlsEpoch: log.mlsEpoch } };
  const clientMessageId = `repeated ${world.nextNumber()}`;
  server.call(user, '', 'Messages.Send', { to: log.id, clientMessageId, body });
}
