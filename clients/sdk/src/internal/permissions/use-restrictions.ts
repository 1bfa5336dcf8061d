/** Reports what the server's settings deny the user, so that its controls can be hidden. The server enforces them. */
import type { Client } from '../../client-interface.ts';
import { callMethod } from '../../protocol/server-calls.ts';
import { useClient } from '../../react.ts';
import { useEffect, useState } from 'react';

interface Restrictions {
  readonly denied?: readonly string[];
  readonly mentionAllMembersMax?: number;
}

const latest = new WeakMap<Client, Restrictions>();

/** Reloads each time a control needs the result, because settings, roles and the account's age change without notice. */
export function useRestrictions(isNeeded: boolean): Restrictions {
  const client = useClient();
  const [, setLoaded] = useState<Restrictions>();
  useEffect(() => {
    if (!isNeeded) return;
    callMethod(client, 'Users.GetPermissions', {}).then(
      (loaded) => {
        latest.set(client, loaded);
        setLoaded(loaded);
      },
      () => undefined,
    );
  }, [client, isNeeded]);
  return latest.get(client) ?? {};
}
