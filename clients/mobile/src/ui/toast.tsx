/** A short confirmation above the current screen. */
import { useEffect, useState } from 'react';
import { AccessibilityInfo, StyleSheet, View } from 'react-native';
import { Label } from './controls.tsx';
import { useColors } from './theme.ts';

const VISIBLE_MS = 4000;
let show: ((toast: { text: string }) => void) | undefined;

export function showToast(text: string): void {
  AccessibilityInfo.announceForAccessibility(text);
  show?.({ text });
}

export function Toasts() {
  const backgroundColor = useColors().text;
  const [toast, setToast] = useState<{ text: string }>();
  useEffect(() => {
    show = setToast;
    const timer = toast && setTimeout(() => setToast(undefined), VISIBLE_MS);
    return () => clearTimeout(timer);
  }, [toast]);
  return toast ? (
    <View style={[styles.toast, { backgroundColor }]}>
      <Label color="surface">{toast.text}</Label>
    </View>
  ) : null;
}

const styles = StyleSheet.create({
  toast: {
    position: 'absolute',
    bottom: 110,
    alignSelf: 'center',
    marginHorizontal: 20,
    paddingHorizontal: 16,
    paddingVertical: 10,
    borderRadius: 14,
    pointerEvents: 'none',
  },
});
