import type { Conversation } from '@parley/sdk';
import { useClient, useStore } from '@parley/sdk/react';
import { useEffect, useState } from 'react';
import { lazyModule } from '../ui/lazy-module.ts';
import { isLargeGroup, useKnownMembers } from './known-members.ts';

const useModule = lazyModule(() => import('./suggestions.ts'));

/** Fetches the users who match `query`, if it is set, and renders again when they arrive. */
export function useSuggestions(
  conversation: Conversation,
  query: string | undefined,
  botsOnly = false,
): ReturnType<typeof useModule> {
  const client = useClient();
  const info = useStore(conversation.info);
  // Loading the code in advance keeps the first suggestion immediate.
  const module = useModule(true);
  const [, setFound] = useState({});
  const reloads = query !== undefined && info.kind === 'group' && !isLargeGroup(info);
  useKnownMembers(conversation);
  useEffect(() => {
    // Cached members are suggested until this finishes loading, or if the device is offline.
    if (reloads) conversation.members.load().catch(() => undefined);
  }, [conversation, reloads]);
  useEffect(() => {
    if (query === undefined || info.encrypted) return undefined;
    return module?.lookUpUsers(client, conversation, { query, botsOnly }, () => setFound({}));
  }, [module, client, conversation, query, botsOnly, info.encrypted]);
  return module;
}
