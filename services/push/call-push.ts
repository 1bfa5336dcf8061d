/** Builds the notification for an incoming call. The missed-call message later replaces it. */
import type { CallPush, PushMessage, PushTarget } from './contract.ts';

export function buildCallPush(
  { conversationId, groupName, isEncrypted, lifeMs }: CallPush,
  { preview, provider }: PushTarget,
  { callerName, isQuiet }: { readonly callerName: string; readonly isQuiet: boolean },
): PushMessage {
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
      provider === 'apns' || provider === 'fcm'
        ? 'Incoming call. Open Parley in your browser to answer.'
        : 'Incoming call',
    data: { conversationId, ...(isNamed && isEncrypted && { sealed: 1 }) },
  };
}
