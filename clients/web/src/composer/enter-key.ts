/** Handles the Enter key in the composer. */

export interface EnterKeyEvent {
  readonly key: string;
  readonly keyCode: number;
  readonly isComposing: boolean;
  readonly shiftKey: boolean;
  readonly altKey: boolean;
  readonly ctrlKey: boolean;
  readonly metaKey: boolean;
}

// When Enter confirms an IME candidate, Safari reports it with isComposing false and keyCode 229.
const IME_KEY_CODE = 229;

/**
 * Whether this key press should send the message. On touch devices, Enter inserts a newline and the user taps the
 * button to send.
 */
export function isSendKey(e: EnterKeyEvent, isTouch: boolean): boolean {
  if (e.key !== 'Enter' || e.isComposing || e.keyCode === IME_KEY_CODE) return false;
  if (e.ctrlKey || e.metaKey) return true;
  return !e.shiftKey && !e.altKey && !isTouch;
}
