/** Every property of a conversation that a member can change. A backend can lock each one. The bits are stored. */
export const LOCK_BIT = {
  name: 1,
  description: 2,
  topic: 4,
  pictureMediaId: 8,
  settings: 16,
  archived: 32,
  messageTimerMs: 64,
  keepMs: 128,
  encryption: 256,
  channel: 512,
  pins: 1024,
  closed: 2048,
} as const;

export type MemberProperty = keyof typeof LOCK_BIT;

export const MEMBER_PROPERTIES = Object.keys(LOCK_BIT) as readonly MemberProperty[];

export function listLocked(locks: number): MemberProperty[] {
  return locks === 0 ? [] : MEMBER_PROPERTIES.filter((name) => (locks & LOCK_BIT[name]) !== 0);
}
