import type { PushMessage, PushTarget } from '../contract.ts';
import { getStrings } from '../../../platform/i18n/strings.ts';

/** Fills in a notification without a preview. An application's app gets no title, because its users do not know Parley. */
export function withDefaultText(
  message: PushMessage,
  application: PushTarget['application'],
): PushMessage {
  const title = message.title || (application === undefined ? 'Parley' : '');
  return { ...message, title, body: message.body || getStrings(message.language).push.newMessage };
}
