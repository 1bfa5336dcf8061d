/** Opens the last conversation, or else the default channel, when a tab starts without a link. */
import { useClient, useConversations } from '@parley/sdk/react';
import { type ReactNode, useEffect, useLayoutEffect, useState } from 'react';
import { preferences, tabPreferences } from '@parley/react/internal/ui/preferences.ts';
import { openConversation, useRoute } from '../navigation/route.ts';
import { findDefaultChannels } from '../channels/default-channels.ts';

export const LAST_CONVERSATION_KEY = 'parley.last-conversation';
/** Stored for the tab, so that a reload stays in the list. */
const LANDED_KEY = 'parley.landed';

export function Landing(): ReactNode {
  const selected = useRoute();
  const [isPending, setPending] = useState(() => !tabPreferences.get(LANDED_KEY) && isAtStart());
  useEffect(() => {
    tabPreferences.set(LANDED_KEY, 'yes');
    // The screen must not change once the user has started to do something.
    const over = new AbortController();
    for (const name of ['pointerdown', 'keydown', 'hashchange'])
      addEventListener(name, () => setPending(false), { signal: over.signal, once: true });
    return () => over.abort();
  }, []);
  if (isPending && selected !== undefined) setPending(false);
  useEffect(() => {
    if (selected !== undefined) preferences.set(LAST_CONVERSATION_KEY, selected);
  }, [selected]);
  return isPending && <OpenFirst />;
}

/** Only a listed conversation opens, because the user may have left the last one, or not have joined the channel yet. */
function OpenFirst(): null {
  const client = useClient();
  const [ids, setIds] = useState(() => [preferences.get(LAST_CONVERSATION_KEY) ?? '']);
  const [{ rows, freshness }] = useConversations({ filter: 'all', ids }, 1);
  const id = rows[0]?.id;
  const needsDefault = id === undefined && freshness === 'live';
  useLayoutEffect(() => {
    if (id !== undefined && isAtStart()) openConversation(id);
  }, [id]);
  useEffect(() => {
    // After a failure, the user stays in the list.
    if (needsDefault) findDefaultChannels(client).then(setIds, () => undefined);
  }, [client, needsDefault]);
  return null;
}

function isAtStart(): boolean {
  return (
    location.pathname + location.hash === '/' &&
    location.search !== '?share' &&
    document.querySelector('dialog[open]') === null
  );
}
