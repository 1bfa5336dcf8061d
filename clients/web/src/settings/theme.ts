/** The theme, which follows the system unless it is overridden on this device. */
import { preferences } from '@parley/react/internal/ui/preferences.ts';

export type Theme = 'system' | 'light' | 'dark';
export const THEMES: readonly Theme[] = ['system', 'light', 'dark'];

const KEY = 'parley.theme';

export function readTheme(): Theme {
  const kept = preferences.get(KEY);
  return THEMES.find((theme) => theme === kept) ?? 'system';
}

export function applyTheme(theme: Theme): void {
  if (theme === 'system') delete document.documentElement.dataset['theme'];
  else document.documentElement.dataset['theme'] = theme;
}

export function chooseTheme(theme: Theme): void {
  preferences.set(KEY, theme === 'system' ? null : theme);
  applyTheme(theme);
}
