/** The "Remind me" item in the message menu. */
import { useClient } from '@parley/sdk/react';
import type { ReactNode } from 'react';
import { Icon } from '../ui/icons.tsx';
import { useHasFeature } from '@parley/sdk/internal';
import { strings } from '../i18n/strings.ts';
import { useConversationScope } from '../media/files.tsx';

export function RemindItem({ onClick }: { onClick: () => void }): ReactNode {
  const client = useClient();
  const isGuest = client.me.get().kind === 'guest';
  const info = client.conversation(useConversationScope().conversationId).info.get();
  if (!useHasFeature()('scheduling', info) || isGuest) return null;
  return (
    <button type="button" role="menuitem" onClick={onClick}>
      <Icon name="clock" />
      {strings.remindMe}
    </button>
  );
}
