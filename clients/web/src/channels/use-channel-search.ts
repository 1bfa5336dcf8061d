/** Finds channels for the switcher. Errors are left to the Channels tab, so that they do not hide other results. */
import { type Channel, listChannels } from '@parley/sdk';
import { useClient, useMe } from '@parley/sdk/react';
import { useCallback } from 'react';
import { useHasFeature } from '@parley/sdk/internal';
import { useLiveRequest } from '@parley/react/internal/channels/live-request.tsx';

const TYPING_PAUSE_MS = 200;

/** Returns undefined while the request is in flight. */
export function useChannelSearch(text: string): readonly Channel[] | undefined {
  const client = useClient();
  const isOffered = useHasFeature()('channels');
  const query = useMe().kind !== 'guest' && isOffered ? text.trim().replace(/^#/, '') : '';
  const load = useCallback(
    async () =>
      query === '' ? undefined : { query, ...(await listChannels(client, { query, pageSize: 5 })) },
    [client, query],
  );
  const { value, error, isOnline } = useLiveRequest(load, TYPING_PAUSE_MS);
  if (value?.query === query) return value.channels;
  return query !== '' && isOnline && error === undefined ? undefined : [];
}
