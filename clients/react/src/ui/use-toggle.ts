import { type RefObject, useLayoutEffect } from 'react';
import { useEffectEvent } from './use-effect-event.ts';

/** Reports when a popover opens or closes. React 18 supports `onToggle` only on `<details>`. */
export function useToggle(
  popover: RefObject<HTMLElement | null>,
  onToggle: (isOpen: boolean) => void,
): void {
  const notify = useEffectEvent((e: ToggleEvent) => onToggle(e.newState === 'open'));
  useLayoutEffect(() => {
    const node = popover.current;
    node?.addEventListener('toggle', notify);
    return () => node?.removeEventListener('toggle', notify);
  }, [popover, notify]);
}
