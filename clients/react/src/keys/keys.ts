/** Converts key presses to names such as `Ctrl+K` or `Alt+Shift+ArrowUp`. On platforms that use Cmd, it is treated as Ctrl. */

export interface KeyPress {
  readonly key: string;
  readonly code?: string;
  readonly ctrlKey: boolean;
  readonly metaKey: boolean;
  readonly altKey: boolean;
  readonly shiftKey: boolean;
  readonly isComposing?: boolean;
  getModifierState?(key: 'AltGraph'): boolean;
}

/** In a non-Latin layout, such as Russian or Arabic, returns the Latin letter of the same physical key. */
export function getLatinKey(e: KeyPress): string {
  // AltGr and Option type such characters in Latin layouts too.
  if (e.altKey || e.getModifierState?.('AltGraph')) return e.key;
  const isNonLatin = /^(?!\p{sc=Latn})[\p{L}\p{M}]/u.test(e.key);
  return (isNonLatin && e.code?.match(/^Key([A-Z])$/)?.[1]) || e.key;
}

export function getKeyName(e: KeyPress): string {
  const typed = getLatinKey(e);
  const key = typed.length === 1 ? typed.toUpperCase() : typed;
  // Only include Shift for letters and named keys. For symbols, the character itself shows whether Shift was pressed.
  const isShifted = e.shiftKey && (typed.length > 1 || key !== typed.toLowerCase());
  const mods = [
    e.ctrlKey || e.metaKey ? 'Ctrl' : '',
    e.altKey ? 'Alt' : '',
    isShifted ? 'Shift' : '',
  ];
  return [...mods.filter((m) => m !== ''), key].join('+');
}
