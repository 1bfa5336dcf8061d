/** Hooks that return user and conversation names, and whether this tab is read-only. */
import type { Conversation, Info } from '@parley/sdk';
import { useConnection, useInfo, useMe, usePerson } from '@parley/sdk/react';
import { getDisplayName } from '../text/names.ts';
import { strings } from '../i18n/strings.ts';
import { useHost } from '../ui/host.ts';

/** True while another tab owns the data. This tab displays the data but does not write to it. */
export function useIsReadOnly(): boolean {
  return useConnection().readOnly;
}

/** Returns the user's display name, falling back to the username, or nothing if neither is known yet. */
export function useName(userId: string | undefined): string {
  return getDisplayName(usePerson(userId));
}

/** Returns a conversation's title, which is never empty. */
export function useTitle(conversation: Conversation): string {
  const info = useInfo(conversation);
  const me = useMe();
  const peer = useName(info.kind === 'direct' ? info.peer : undefined);
  return getTitle({ ...info, name: peer || info.name }, me.userId, useHost().getWorkspaceName?.());
}

/** Returns the other member of a nameless group of two, which looks like a DM. */
export function getPartner(info: Info | undefined, myUserId: string): string | undefined {
  return info?.groupDm ? undefined : info?.memberUserIds?.find((id) => id !== myUserId);
}

interface TitleSource {
  readonly kind: 'direct' | 'group';
  readonly name: string;
  readonly peer?: string;
  readonly usesWorkspaceName?: true;
}

export function getTitle(
  conversation: TitleSource,
  myUserId: string,
  workspaceName?: string,
): string {
  if (conversation.kind === 'direct' && conversation.peer === myUserId) return strings.notesToSelf;
  if (conversation.name !== '') return conversation.name;
  if (conversation.usesWorkspaceName && workspaceName) return workspaceName;
  return conversation.kind === 'group' ? strings.group : strings.someone;
}
