/** Warns about the users who may be unable to read a chat once it is encrypted. */
import { findUsersAtRisk, type KeyStatus } from '@parley/sdk/internal';
import { useClient, usePerson } from '@parley/sdk/react';
import { type ReactNode, useCallback } from 'react';
import { getDisplayName } from '@parley/react/internal/text/names.ts';
import { strings } from '../i18n/strings.ts';
import { useRequest } from '@parley/react/internal/ui/use-request.ts';

/** `of` is a list of users or a group's ID. Returns undefined while it checks, and then the warning or null. */
export function useLockoutWarning(of: readonly string[] | string): ReactNode {
  const client = useClient();
  const key = JSON.stringify(of);
  const { value: accounts, isCurrent } = useRequest(
    useCallback(() => findUsersAtRisk(client, JSON.parse(key) as string[] | string), [client, key]),
  );
  if (!isCurrent) return undefined;
  if (accounts === undefined) return <p role="alert">{strings.lockoutUnknown}</p>;
  return accounts.length === 0 ? null : <Warning accounts={accounts} />;
}

function Warning({ accounts }: { accounts: readonly KeyStatus[] }): ReactNode {
  const first = accounts.find(({ stranded }) => stranded) ?? accounts[0];
  const name = getDisplayName(usePerson(first?.userId)) || strings.someone;
  return (
    <p className="error" role="alert">
      {first?.stranded ? strings.lockoutStranded(name) : strings.lockoutUnlinked(name)}{' '}
      {accounts.length > 1 && strings.lockoutOthers(accounts.length - 1)}
    </p>
  );
}
