/** Tracks the row from which each conversation must use an account's new keys, after a rotation or a reset. */
import type { E2eeDevice } from '../e2ee-device.ts';
import { isFrozen, type Log } from '../e2ee-log.ts';
import type { KeyBoundary, World } from './world.ts';

/** Call this after `device` has changed the keys. A conversation that accepts no commit has no boundary yet. */
export function markBoundary(world: World, device: E2eeDevice): KeyBoundary {
  const boundary: KeyBoundary = new Map();
  for (const log of world.server.logs.values()) {
    const isOwed = isFrozen(log) && log.members.has(device.parts.user);
    boundary.set(log.id, isOwed ? Infinity : log.rows.length + 1);
    if (isOwed) world.owed.push({ id: log.id, device, boundary });
  }
  return boundary;
}

/** Call this after a conversation has been unarchived, reopened or unblocked. Each device commits at its next check. */
export async function collectOwedCommits(world: World, log: Log): Promise<void> {
  if (isFrozen(log)) return;
  const due = world.owed.filter(({ id }) => id === log.id);
  world.owed = world.owed.filter(({ id }) => id !== log.id);
  for (const { device, boundary } of due.filter((each) => !each.device.isRemoved)) {
    device.port.online();
    await world.turns.idle();
    boundary.set(log.id, log.rows.length + 1);
  }
}
