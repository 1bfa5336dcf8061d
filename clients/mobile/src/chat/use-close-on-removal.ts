import { type WatchedMessage, watchRemoval } from '@parley/sdk/internal';
import { useClient } from '@parley/sdk/react';
import { useIsFocused } from '@react-navigation/native';
import { useEffect } from 'react';
import { useRoutes } from '../routes.ts';

/** Closes a screen that acts on a message when that message is deleted or expires. */
export function useCloseOnRemoval({ conversationId, sequence }: WatchedMessage): void {
  const client = useClient();
  const navigation = useRoutes();
  // A screen that is covered, or that is already sliding away, must not close another one.
  const isFocused = useIsFocused();
  useEffect(
    () =>
      isFocused
        ? watchRemoval(client, { conversationId, sequence }, () => navigation.goBack())
        : undefined,
    [client, navigation, conversationId, sequence, isFocused],
  );
}
