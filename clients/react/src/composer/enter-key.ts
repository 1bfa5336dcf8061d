/** Handles the Enter key in the composer. */
import { isImeKey } from '../ui/ime.ts';

export interface EnterKeyEvent {
  readonly key: string;
  readonly keyCode: number;
  readonly isComposing: boolean;
  readonly shiftKey: boolean;
  readonly altKey: boolean;
  readonly ctrlKey: boolean;
  readonly metaKey: boolean;
}

/**
 * Whether this key press should send the message. On touch devices and inside a code block, Enter alone inserts a
 * newline.
 */
export function isSendKey(e: EnterKeyEvent, isTouch: boolean, beforeCaret = ''): boolean {
  if (e.key !== 'Enter' || isImeKey(e)) return false;
  if (e.ctrlKey || e.metaKey) return true;
  return !e.shiftKey && !e.altKey && !isTouch && !endsInOpenFence(beforeCaret);
}

/** Also matches code spans, so that the backticks inside them do not count. */
const FENCE_OR_SPAN = /`{3,}|^~{3,}(?=\w*$)|(``?)(?!`).*?[^`\n]\1(?!`)/gm;

function endsInOpenFence(text: string): boolean {
  let open = '';
  for (const [fence, span] of text.matchAll(FENCE_OR_SPAN))
    if (span === undefined && fence.startsWith(open)) open = open === '' ? fence : '';
  return open !== '';
}
