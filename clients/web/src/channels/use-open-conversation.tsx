/** Resolves the conversation in the URL. If the user is not a member, it may be a channel that they can preview. */
import type { Client, Conversation } from '@parley/sdk';
import { type ReactNode, useCallback, useMemo, useSyncExternalStore } from 'react';
import { lazyScreen } from '@parley/react/internal/ui/lazy-screen.tsx';

const ChannelPreview = lazyScreen(
  async () => (await import('./channel-preview.tsx')).ChannelPreview,
);

export function useOpenConversation(
  client: Client,
  id: string | undefined,
): { readonly conversation?: Conversation | undefined; readonly preview?: ReactNode } {
  const conversation = useMemo(
    () => (id === undefined ? undefined : client.conversation(id)),
    [client, id],
  );
  const subscribe = useCallback(
    (fn: () => void) => conversation?.info.subscribe(fn) ?? (() => undefined),
    [conversation],
  );
  const isOutside = useSyncExternalStore(subscribe, () => {
    const info = conversation?.info.get();
    // The SDK reports an unknown ID as a direct conversation without a peer.
    return info?.kind === 'direct' ? !info.peer : info?.channel && !info.role;
  });
  return id !== undefined && isOutside
    ? { preview: <ChannelPreview key={id} id={id} /> }
    : { conversation };
}
