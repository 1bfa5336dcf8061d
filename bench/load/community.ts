/**
 * The users, conversations and habits of the Chat and Messenger workloads, for k6 and `sustained`. Users form
 * communities without contact between them. A fifth of the recipients are offline, in both DMs and groups.
 */

/** The online users of a community. */
export const COMMUNITY_USERS = 100;
export const OFFLINE_USERS = 25;
export const DIRECTS = 150;
export const GROUPS = 50;
const GROUP_MEMBERS = 10;

export const MESSAGE_BYTES = 200;
/** A device requests the presence of the users at these distances from its own. */
export const CONTACT_OFFSETS: readonly number[] = [-4, -3, -2, -1, 1, 2, 3, 4];
export const TYPING_MS = 1000;
export const READ_AFTER_MS = 500;
export const SEARCHES_PER_MESSAGE = 0.005;

export function listDirectMembers(i: number): number[] {
  return i % 5 === 0
    ? toMembers([i], [i / 5])
    : toMembers([i, i + 1 + Math.floor(i / COMMUNITY_USERS)], []);
}

export function listGroupMembers(i: number): number[] {
  const offline = i % 5 === 0 ? [i] : [i, i + 1];
  return toMembers(
    Array.from({ length: GROUP_MEMBERS - offline.length }, (_, k) => 2 * i + k),
    offline,
  );
}

/** Returns indexes into a community's accounts, in which the offline users come last. */
function toMembers(online: readonly number[], offline: readonly number[]): number[] {
  return [
    ...online.map((i) => i % COMMUNITY_USERS),
    ...offline.map((i) => COMMUNITY_USERS + (i % OFFLINE_USERS)),
  ];
}
