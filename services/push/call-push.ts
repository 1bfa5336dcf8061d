/** Builds the notification for an incoming call. The missed-call message later replaces it. */
import type { CallPush, PushMessage, PushTarget } from './contract.ts';
import { getStrings } from '../../platform/i18n/strings.ts';

export function buildCallPush(
  { conversationId, groupName, isEncrypted, lifeMs }: CallPush,
  { preview, provider }: PushTarget,
  {
    callerName,
    isQuiet,
    language,
  }: {
    readonly callerName: string;
    readonly isQuiet: boolean;
    readonly language?: string | undefined;
  },
): PushMessage {
  const strings = getStrings(language).push;
  const isNamed = preview !== 'none';
  return {
    kind: 'call',
    collapseId: conversationId,
    isQuiet,
    lifeMs,
    badge: undefined,
    title: isNamed && !isEncrypted ? groupName || callerName : '',
    // The mobile app cannot answer calls.
    body:
      provider === 'apns' || provider === 'fcm' ? strings.answerInBrowser : strings.incomingCall,
    data: { conversationId, ...(isNamed && isEncrypted && { sealed: 1 }) },
  };
}
