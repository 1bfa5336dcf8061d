/** Whether an input method handles this key. Safari ends the composition first, and reports only the code 229. */
export function isImeKey(e: { readonly isComposing: boolean; readonly keyCode: number }): boolean {
  return e.isComposing || e.keyCode === 229;
}
