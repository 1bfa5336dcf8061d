import type { Info } from '@parley/sdk';
import { useMe } from '@parley/sdk/react';
import { useName } from './avatar.tsx';
import { useServerInfo } from './server-info.ts';
import { strings } from '../i18n/strings.ts';

export function useTitle({ name, peer, channel, usesWorkspaceName }: Info): string {
  const peerName = useName(peer);
  const workspaceName = useServerInfo()?.name;
  if (peer === useMe().userId) return strings.notesToSelf;
  if (peer !== undefined) return peerName;
  if (usesWorkspaceName && workspaceName) return workspaceName;
  return channel ? `#${name}` : name || strings.conversation;
}
