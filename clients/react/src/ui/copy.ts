import { getFocused } from './focus.ts';

/**
 * Copies text to the clipboard. `navigator.clipboard` is missing on plain HTTP and may be denied elsewhere. The legacy
 * copy command works in those cases, if called from a key press or click.
 */
export async function copyText(text: string): Promise<boolean> {
  // This is undefined on plain HTTP, despite what its type says.
  const clipboard = navigator.clipboard as Clipboard | undefined;
  if (clipboard !== undefined) {
    try {
      await clipboard.writeText(text);
      return true;
    } catch {
      // Permission was denied. The legacy command has different rules and may still work.
    }
  }
  return copyByCommand(text);
}

function copyByCommand(text: string): boolean {
  const focused = getFocused();
  const field = document.createElement('textarea');
  field.value = text;
  field.style.cssText = 'position: fixed; opacity: 0';
  // Nothing outside the innermost open dialog can be selected.
  const dialog =
    focused?.closest('dialog') ?? [...document.querySelectorAll('dialog[open]')].at(-1);
  (dialog ?? document.body).append(field);
  field.select();
  // oxlint-disable-next-line typescript/no-deprecated -- the Clipboard API is unavailable over plain HTTP
  const isCopied = document.execCommand('copy');
  field.remove();
  if (focused instanceof HTMLElement) focused.focus({ preventScroll: true });
  return isCopied;
}
