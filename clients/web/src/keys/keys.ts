/** Names key presses, such as `Ctrl+K` or `Alt+Shift+ArrowUp`. Cmd counts as Ctrl on platforms that use Cmd. */

export interface KeyPress {
  readonly key: string;
  readonly ctrlKey: boolean;
  readonly metaKey: boolean;
  readonly altKey: boolean;
  readonly shiftKey: boolean;
  readonly isComposing?: boolean;
}

export function getKeyName(e: KeyPress): string {
  const key = e.key.length === 1 ? e.key.toUpperCase() : e.key;
  // A symbol already implies whether Shift was pressed, but a named key or a letter does not.
  const isShifted = e.shiftKey && (e.key.length > 1 || key !== e.key.toLowerCase());
  const mods = [
    e.ctrlKey || e.metaKey ? 'Ctrl' : '',
    e.altKey ? 'Alt' : '',
    isShifted ? 'Shift' : '',
  ];
  return [...mods.filter((m) => m !== ''), key].join('+');
}
