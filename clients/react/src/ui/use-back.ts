import { useLayoutEffect, useState } from 'react';
import { useHost } from './host.ts';
import { useEffectEvent } from './use-effect-event.ts';

/** If the host supports it, Back calls `close` while this is the top screen. Pass undefined while the screen is closed. */
export function useBack(close: (() => void) | undefined): void {
  const { addScreen } = useHost();
  const isOpen = close !== undefined;
  const onBack = useEffectEvent(() => close?.());
  useLayoutEffect(() => (isOpen ? addScreen?.(() => onBack()) : undefined), [isOpen, addScreen]);
}

/** Ignores Back while this is the top screen. Each press uses up a history entry, so the screen adds itself again. */
export function useBlockedBack(isBlocked: boolean): void {
  const { addScreen } = useHost();
  const [presses, setPresses] = useState(0);
  useLayoutEffect(
    () => (isBlocked ? addScreen?.(() => setPresses(presses + 1)) : undefined),
    [isBlocked, addScreen, presses],
  );
}
