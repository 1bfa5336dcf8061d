/** The user groups that the composer can suggest and mention. */
import { foldMention } from '../../../../../core/portable/messages/mention-names.ts';
import type { Client } from '../../client-interface.ts';
import type { Text } from '../../protocol/contract.ts';
import { listUserGroups, type UserGroup } from '../../people/user-groups.ts';
import { useClient, useMe, useStore } from '../../react.ts';
import { useEffect, useState } from 'react';
import { type MentionResolver } from '../../markup.ts';

const MAX_AGE_MS = 300_000;
const SUGGESTING_MAX_AGE_MS = 5_000;
const NONE: readonly UserGroup[] = [];

const known = new WeakMap<Client, { groups: readonly UserGroup[]; timeMs: number }>();

export function getUserGroups(client: Client): readonly UserGroup[] {
  return known.get(client)?.groups ?? NONE;
}

/** Loads the groups when a composer opens, so that a pasted handle is a mention too, and again for suggestions. */
export function useUserGroups(isGroup: boolean, isSuggesting: boolean): readonly UserGroup[] {
  const client = useClient();
  const isOffered = useStore(client.features)?.has('userGroups') === true;
  const isWanted = useMe().kind !== 'guest' && isOffered && isGroup;
  const [, setLoaded] = useState<readonly UserGroup[]>();
  useEffect(() => {
    const ageMs = Date.now() - (known.get(client)?.timeMs ?? 0);
    if (!isWanted || ageMs < (isSuggesting ? SUGGESTING_MAX_AGE_MS : MAX_AGE_MS)) return;
    listUserGroups(client).then(
      (groups) => {
        known.set(client, { groups, timeMs: Date.now() });
        setLoaded(groups);
      },
      // The earlier list stays in use until the next attempt.
      () => undefined,
    );
  }, [client, isWanted, isSuggesting]);
  return isWanted ? getUserGroups(client) : NONE;
}

/** The mentions of an `edited` message are kept, even if their groups have been renamed or deleted. */
export function createUserGroupResolver(
  groups: readonly UserGroup[],
  edited?: Text,
): MentionResolver {
  const ids = new Map(groups.map(({ handle, userGroupId }) => [handle, userGroupId]));
  for (const { userGroupId, offset = 0, length = 0 } of edited?.entities ?? [])
    if (edited && userGroupId)
      ids.set(foldMention(edited.body.slice(offset + 1, offset + length)), userGroupId);
  return (name) => {
    const userGroupId = ids.get(name);
    return userGroupId === undefined ? undefined : { type: 'mention_group', userGroupId };
  };
}
