/** The labels that name a conversation as either a channel or a group. */
import type { Conversation } from '@parley/sdk';
import { useInfo } from '@parley/sdk/react';
import { isCalledChannel, useLayout } from '@parley/react/internal/ui/layout.ts';
import { strings } from '../i18n/strings.ts';

type GroupLabels = Record<'name' | 'settings' | 'leave' | 'remove' | 'close', string>;

export function useGroupLabels(conversation: Conversation): GroupLabels {
  return isCalledChannel(useInfo(conversation), useLayout())
    ? {
        name: strings.channelName,
        settings: strings.channelSettings,
        leave: strings.leaveChannel,
        remove: strings.removeFromChannel,
        close: strings.closeChannel,
      }
    : {
        name: strings.groupName,
        settings: strings.groupSettings,
        leave: strings.leaveGroup,
        remove: strings.removeMember,
        close: strings.closeGroup,
      };
}
