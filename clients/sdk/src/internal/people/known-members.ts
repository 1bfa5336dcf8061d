/** The members whom the composer knows: all of them in a small conversation, and the latest search results in a large one. */
import type { Client } from '../../client-interface.ts';
import type { Conversation, MemberList } from '../../conversation-interface.ts';
import type { User } from '../../protocol/contract.ts';
import { useStore } from '../../react.ts';

/** Includes every encrypted group, whose names must be matched on the device. */
const LOADED_MAX = 400;
export const GROUP_NAMES: readonly string[] = ['channel', 'here', 'everyone', 'all'];

/** A thread has the same `members` as its conversation. */
export const foundMembers: WeakMap<Conversation['members'], readonly User[]> = new WeakMap();

export function isLargeGroup(info: { memberCount: number; encrypted: boolean }): boolean {
  return info.memberCount > LOADED_MAX && !info.encrypted;
}

/** Watching the members loads them, so a large group's members are not watched. */
export function useKnownMembers({ info, members }: Conversation): MemberList {
  return useStore(isLargeGroup(useStore(info)) ? undefined : members) ?? members.get();
}

/** A DM's members are known even before the DM exists on the server. */
export function getMemberIds(client: Client, conversation: Conversation): string[] {
  const { peer } = conversation.info.get();
  return peer === undefined
    ? conversation.members.get().items.map(({ userId }) => userId)
    : [...new Set([client.me.get().userId, peer])];
}

/** Also starts to fetch the profiles that are missing. */
export function getKnownMembers(client: Client, conversation: Conversation): readonly User[] {
  return (
    (isLargeGroup(conversation.info.get()) && foundMembers.get(conversation.members)) ||
    getMemberIds(client, conversation).flatMap((userId) => client.people.get(userId).get() ?? [])
  );
}

export function getGroupNames(conversation: Conversation): readonly string[] {
  return conversation.info.get().kind === 'group' ? GROUP_NAMES : [];
}
