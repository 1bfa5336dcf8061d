/** The colors of both themes, which match the web client's. */
import { createContext, useContext, useSyncExternalStore } from 'react';
import { Appearance } from 'react-native';

const LIGHT = {
  canvas: '#eef3f2',
  surface: '#ffffff',
  field: '#eef3f2',
  incoming: '#ffffff',
  outgoing: '#cfe9e3',
  inset: '#0f1f260d',
  border: '#dfe6e5',
  text: '#0f1f26',
  muted: '#4b5d65',
  accent: '#0a6670',
  onAccent: '#ffffff',
  read: '#1459cc',
  danger: '#b3261e',
  warning: '#6b4a00',
  highlight: '#fff1cc',
};
const DARK: typeof LIGHT = {
  canvas: '#0b1418',
  surface: '#111d22',
  field: '#1d2c33',
  incoming: '#1d2c33',
  outgoing: '#14494a',
  inset: '#00000033',
  border: '#223037',
  text: '#e8efee',
  muted: '#adbec2',
  accent: '#63cbd0',
  onAccent: '#07191c',
  read: '#86bdff',
  danger: '#ff9388',
  warning: '#f3c969',
  highlight: '#33290b',
};

export type Color = keyof typeof LIGHT;

export function useColors(): typeof LIGHT {
  return useIsDark() ? DARK : LIGHT;
}

/**
 * `useColorScheme` can miss a change in the web build: it reads the media query on every render, and Chromium then drops
 * the query's pending change event. So read the scheme once, and follow the events.
 */
let isDark = Appearance.getColorScheme() === 'dark';
const listeners = new Set<() => void>();
Appearance.addChangeListener(({ colorScheme }) => {
  isDark = colorScheme === 'dark';
  for (const listener of listeners) listener();
});

function subscribe(listener: () => void): () => void {
  listeners.add(listener);
  return () => void listeners.delete(listener);
}

/** Applies the dark theme to its children, as around photos and videos. */
export const AlwaysDark = createContext(false);

export function useIsDark(): boolean {
  const isForced = useContext(AlwaysDark);
  return useSyncExternalStore(subscribe, () => isDark) || isForced;
}
