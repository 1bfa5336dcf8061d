/** Detects selected users who cannot be added to an encrypted group because they do not have keys. */
import type { User } from '@parley/sdk';
import { useClient } from '@parley/sdk/react';
import { useCallback } from 'react';
import { getDisplayName } from '@parley/react/internal/text/names.ts';
import { strings } from '../i18n/strings.ts';
import { useRequest } from '@parley/react/internal/ui/use-request.ts';

/** Returns a message about the first user who does not have keys, or undefined if none has been found. */
export function useMissingKeys(users: readonly User[], isEncrypted: boolean): string | undefined {
  const client = useClient();
  const ids = isEncrypted ? users.map(({ userId }) => userId).join(' ') : '';
  const check = useCallback(
    async () => client.encrypted?.withoutKeys(ids.split(' ')),
    [client, ids],
  );
  // If this check fails, the server still rejects users without keys.
  const lacking = new Set(useRequest(ids === '' ? undefined : check).value);
  const first = isEncrypted ? users.find(({ userId }) => lacking.has(userId)) : undefined;
  if (first === undefined) return undefined;
  const name = getDisplayName(first) || strings.someone;
  return first.kind === 'bot' ? strings.botInTheWay(name) : strings.noKeysYet(name);
}
