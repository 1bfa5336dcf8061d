/** The user search for features about the past, which must also find people who have left. */
import type { Client, User } from '../../index.ts';
import { ClientError } from '../../protocol/errors.ts';

export function searchEveryone({ people }: Client, text: string): Promise<readonly User[]> {
  return people.search(text, { includeDisabled: true }).catch((error: unknown) => {
    // A node that has not been upgraded rejects the option.
    if (error instanceof ClientError && error.reason === 'UNKNOWN_FIELD')
      return people.search(text);
    throw error;
  });
}
