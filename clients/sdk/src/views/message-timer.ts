import type { Info } from '../conversation-interface.ts';
import type { Content } from '../message-interface.ts';

/** The server also adds the timer, but it cannot change encrypted content or the copy that the sender keeps. */
export function applyMessageTimer(
  content: Content,
  { messageTimerMs }: Pick<Info, 'messageTimerMs'>,
  features: ReadonlySet<string> | undefined,
): Content {
  if (messageTimerMs === 0) return content;
  // With this feature turned off, the server rejects a message's own expiry, but still applies an existing timer.
  if (features?.has('expiry') === false) return content;
  return { ...content, expireAfterMs: Math.min(content.expireAfterMs || Infinity, messageTimerMs) };
}
