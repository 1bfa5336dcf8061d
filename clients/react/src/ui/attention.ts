/** Detects whether someone is looking at the page. A window keeps its focus after its user has walked away. */

const UNATTENDED_MS = 3 * 60_000;
/** Screen readers and dictation may cause only `click` and `input`. New messages cause `scroll`, so it does not count. */
const INPUT_EVENTS = ['pointerdown', 'keydown', 'wheel', 'click', 'input'];

const listeners = new Set<() => void>();
/** The wall clock also advances while the computer sleeps. */
let inputMs = Date.now();
let pointerPosition = '';

if (typeof document !== 'undefined') {
  const options = { capture: true, passive: true };
  for (const type of INPUT_EVENTS) document.addEventListener(type, onInput, options);
  document.addEventListener('pointermove', onPointerMove, options);
  document.addEventListener('visibilitychange', onReturn);
  document.defaultView?.addEventListener('focus', onReturn);
}

export function isPageAttended(): boolean {
  return document.hasFocus() && document.visibilityState === 'visible' && !isIdle();
}

/** Calls `listener` whenever the page may have become attended. Returns a function that unsubscribes. */
export function onPageAttended(listener: () => void): () => void {
  listeners.add(listener);
  return () => void listeners.delete(listener);
}

function isIdle(): boolean {
  return Date.now() - inputMs >= UNATTENDED_MS;
}

function onInput(): void {
  if (isIdle()) onReturn();
  else inputMs = Date.now();
}

/** A browser may also report a move when content scrolls under a resting pointer. */
function onPointerMove({ screenX, screenY }: PointerEvent): void {
  const before = pointerPosition;
  pointerPosition = `${screenX} ${screenY}`;
  if (pointerPosition !== before) onInput();
}

function onReturn(): void {
  inputMs = Date.now();
  for (const listener of listeners) listener();
}
