import type { Conversation } from '../../conversation-interface.ts';
import { useClient, useStore } from '../../react.ts';
import { useEffect, useState } from 'react';
import { isLargeGroup, useKnownMembers } from './known-members.ts';
import { lookUpUsers } from './suggestions.ts';

/** Fetches the users who match `query`, if it is set, and renders again when they arrive. */
export function useSuggestions(
  conversation: Conversation,
  query: string | undefined,
  botsOnly = false,
): void {
  const client = useClient();
  const info = useStore(conversation.info);
  const [, setFound] = useState({});
  const reloads = query !== undefined && info.kind === 'group' && !isLargeGroup(info);
  useKnownMembers(conversation);
  useEffect(() => {
    // Cached members are suggested until this finishes loading, or if the device is offline.
    if (reloads) conversation.members.load().catch(() => undefined);
  }, [conversation, reloads]);
  useEffect(() => {
    if (query === undefined || info.encrypted) return undefined;
    return lookUpUsers(client, conversation, { query, botsOnly }, () => setFound({}));
  }, [client, conversation, query, botsOnly, info.encrypted]);
}
