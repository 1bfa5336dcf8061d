import type { Info } from '../conversation-interface.ts';
import type { Content } from '../message-interface.ts';

/**
 * The server applies the timer that is in effect when it accepts a message, which this device cannot know in advance. The
 * exception is a silent encrypted message, which the server cannot tell from a reaction.
 */
export function applyMessageTimer(
  content: Content,
  { messageTimerMs, encrypted }: Pick<Info, 'messageTimerMs' | 'encrypted'>,
  features: ReadonlySet<string> | undefined,
): Content {
  if (messageTimerMs === 0 || !encrypted || !content.silent || content.threadRoot) return content;
  // With this feature turned off, the server rejects a message's own expiry.
  if (features?.has('expiry') === false) return content;
  return { ...content, expireAfterMs: Math.min(content.expireAfterMs || Infinity, messageTimerMs) };
}
