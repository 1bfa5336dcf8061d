import { useCallback } from 'react';
import type { User } from '../../protocol/contract.ts';
import { useClient } from '../../react.ts';
import { useRequest } from '../hooks/use-request.ts';

/** Returns the first user who cannot be added to an encrypted group, or undefined if none has been found. */
export function useUserWithoutKeys(users: readonly User[], isEncrypted: boolean): User | undefined {
  const client = useClient();
  const ids = isEncrypted ? users.map(({ userId }) => userId).join(' ') : '';
  const check = useCallback(
    async () => client.encrypted?.withoutKeys(ids.split(' ')),
    [client, ids],
  );
  // If this check fails, the server still rejects users without keys.
  const lacking = new Set(useRequest(String, ids === '' ? undefined : check).value);
  return isEncrypted ? users.find(({ userId }) => lacking.has(userId)) : undefined;
}
