import { type ComponentRef, useEffect, useRef } from 'react';
import { Platform, type TextInput } from 'react-native';

/** A sheet is a separate window on Android, which shows the keyboard only for a window that already has the focus. */
const WINDOW_FOCUS_MS = 200;

/** Focuses a field whenever `reason` changes to a defined value, even as a sheet opens or closes. */
export function useFocus(reason: string | undefined) {
  const field = useRef<ComponentRef<typeof TextInput>>(null);
  useEffect(() => {
    if (reason === undefined) return undefined;
    const delayMs = Platform.OS === 'android' ? WINDOW_FOCUS_MS : 0;
    const timer = setTimeout(() => field.current?.focus(), delayMs);
    return () => clearTimeout(timer);
  }, [reason]);
  return field;
}
