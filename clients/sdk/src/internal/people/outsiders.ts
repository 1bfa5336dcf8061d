/** The users who can be mentioned beyond a conversation's known members. */
import type { Client } from '../../client-interface.ts';
import type { User } from '../../protocol/contract.ts';

export const foundUserIds: WeakMap<Client, readonly string[]> = new WeakMap();

/** Returns the users that recent lookups found, the contacts and the users in recent DMs. They can include members. */
export function getOutsiders(client: Client): User[] {
  const list = client.conversations({ filter: 'all' });
  const peers = list.get().rows.flatMap(({ peer }) => peer ?? []);
  list.close();
  const ids = [
    ...(foundUserIds.get(client) ?? []),
    ...client.people.contacts.get().keys(),
    ...peers,
  ];
  return [...new Set(ids)].flatMap((id) => client.people.get(id).get() ?? []);
}
