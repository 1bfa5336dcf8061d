/** Returns the focused element, also inside a shadow root, where `document.activeElement` is only the shadow host. */
export function getFocused(): Element | null {
  let focused = document.activeElement;
  while (focused?.shadowRoot?.activeElement) focused = focused.shadowRoot.activeElement;
  return focused;
}
