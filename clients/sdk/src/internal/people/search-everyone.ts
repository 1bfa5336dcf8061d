/** The user search for features about the past, which must also find people who have left. */
import type { Client, User } from '../../index.ts';

export function searchEveryone({ people }: Client, text: string): Promise<readonly User[]> {
  return people.search(text, { includeDisabled: true });
}
