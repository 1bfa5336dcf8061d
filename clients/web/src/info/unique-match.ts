/** Returns the user to select when Enter is pressed: either the only match, or the user whose username matches exactly. */
import type { User } from '@parley/sdk';

export function findUniqueMatch(users: readonly User[], text: string): User | undefined {
  const typed = text.trim().replace(/^@/, '').toLowerCase();
  if (users.length === 1) return users[0];
  return users.find((user) => user.username === typed);
}
