import type { User } from '../../protocol/contract.ts';

/** An application's users have usernames that are derived from their IDs, which nobody types. */
export function hasGeneratedUsername({ userId, username }: User): boolean {
  return username === userId.replace('usr_', 'user.');
}

/** Returns the name that can follow an `@`. It is never translated. */
export function getTypedName(user: User): string {
  return user.displayName || user.username || '';
}
