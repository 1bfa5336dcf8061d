import { type RefObject, useEffect } from 'react';
import { getFocused } from '../ui/focus.ts';
import { useEffectEvent } from '../ui/use-effect-event.ts';

/** Calls `onChange` when the caret moves in the focused field. React's `onSelect` does not fire inside a shadow root. */
export function useSelectionChange(
  field: RefObject<HTMLTextAreaElement | null>,
  onChange: () => void,
): void {
  const notify = useEffectEvent(onChange);
  useEffect(() => {
    const area = field.current;
    if (area === null) return undefined;
    const listeners = new AbortController();
    const options = { signal: listeners.signal };
    let last = '';
    const check = (): void => {
      const selection = getFocused() === area ? `${area.selectionStart} ${area.selectionEnd}` : '';
      if (selection !== '' && selection !== last) notify();
      last = selection;
    };
    // Older browsers fire `selectionchange` only on the document.
    document.addEventListener('selectionchange', check, options);
    for (const type of ['selectionchange', 'keyup', 'mouseup', 'blur'])
      area.addEventListener(type, check, options);
    return () => listeners.abort();
  }, [field]);
}
