import type { Info } from '@parley/sdk';
import { useMe } from '@parley/sdk/react';
import { useName } from './avatar.tsx';
import { strings } from '../i18n/strings.ts';

export function useTitle({ name, peer, channel }: Info): string {
  const peerName = useName(peer);
  if (peer === useMe().userId) return strings.notesToSelf;
  if (peer !== undefined) return peerName;
  return channel ? `#${name}` : name || strings.conversation;
}
