/** Detects selected users who cannot be added to an encrypted group because they do not have keys. */
import type { User } from '@parley/sdk';
import { useUserWithoutKeys } from '@parley/sdk/internal';
import { getDisplayName } from '@parley/react/internal/text/names.ts';
import { strings } from '../i18n/strings.ts';

/** Returns a message about the first user who does not have keys, or undefined if none has been found. */
export function useMissingKeys(users: readonly User[], isEncrypted: boolean): string | undefined {
  const first = useUserWithoutKeys(users, isEncrypted);
  if (first === undefined) return undefined;
  const name = getDisplayName(first) || strings.someone;
  return first.kind === 'bot' ? strings.botInTheWay(name) : strings.noKeysYet(name);
}
