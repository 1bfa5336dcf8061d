/** Turns each click that changes something on the server into a double-click on a slow link. */
import assert from 'node:assert/strict';
import { after } from 'mocha';
import type { BrowserContext } from 'playwright-core';

const clickedActions = new Set<string>();
export const repeatedActions: Set<string> = new Set();

// The mobile app's tests load this file outside Mocha.
if ('after' in globalThis)
  after('each double-clicked action acts once', () => {
    if (clickedActions.size > 0)
      process.stdout.write(`Double-clicked:\n  ${[...clickedActions].join('\n  ')}\n`);
    assert.deepEqual([...repeatedActions], []);
  });

export async function doubleClickActions(context: BrowserContext): Promise<void> {
  await context.exposeFunction('reportAction', (action: string, isRepeated: boolean) => {
    (isRepeated ? repeatedActions : clickedActions).add(action);
  });
  await context.addInitScript(repeatClicks);
}

declare function reportAction(action: string, isRepeated: boolean): void;

/** Runs in the page. */
function repeatClicks(): void {
  const READ = /[./:](get|list|search|preview|resolve|check|sync)[a-z]*$/i;
  const BACKGROUND =
    /^(UserData|Media)\.|^(Threads|Devices)\.Update|\.(Report|SetMyState|Heartbeat|Signal)$|\/(refresh|media)|session:|SessionService/;
  /** A second click on these controls is meant to undo the first. */
  const TOGGLE = '[aria-pressed], [aria-checked], [aria-expanded]';
  /** Request IDs and ciphertext differ between two runs of an action. */
  const RANDOM = /[\w+/=-]{36,}/g;
  const REQUEST_WITHIN_MS = 2_000;
  const RESPONSE_DELAY_MS = 100;
  // A test may install a fake clock later.
  const schedule = setTimeout.bind(window);
  const readLabel = (button: Element): string => button.ariaLabel ?? button.textContent;
  let click: { button: HTMLButtonElement; label: string; isUsed?: true } | undefined;
  let slow: { request: string; action: string; responses: (() => void)[] } | undefined;

  function onInput(event: Event): void {
    if (!event.isTrusted) return;
    const button = event.composedPath().find((node) => node instanceof HTMLButtonElement);
    const isAction = event.type === 'click' && button && !button.matches(TOGGLE);
    const current = (click = isAction ? { button, label: readLabel(button) } : undefined);
    if (current) schedule(() => click === current && (click = undefined), REQUEST_WITHIN_MS);
  }
  for (const type of ['click', 'pointerdown', 'keydown', 'input'])
    addEventListener(type, onInput, true);

  function onRequest(method: string, body: string): void {
    const request = method + body.replace(RANDOM, '');
    if (slow?.request === request) reportAction(slow.action, true);
    if (slow || !click || click.isUsed || READ.test(method) || BACKGROUND.test(method)) return;
    // Outside dialogs, keys change only in the background.
    if (method.startsWith('Keys.') && !click.button.closest('dialog')) return;
    const first = click;
    const { button, label } = first;
    first.isUsed = true;
    const { action, responses } = (slow = {
      request,
      action: `${label}: ${method}`,
      responses: [] as (() => void)[],
    });
    schedule(() => {
      const dialog = [...document.querySelectorAll(':modal')].at(-1);
      const isReachable = button.isConnected && dialog?.contains(button) !== false;
      // A new label is a different action, unless it shows progress.
      const isSame = readLabel(button) === label || readLabel(button).endsWith('…');
      if (click === first) reportAction(action, false);
      if (click === first && isReachable && isSame) button.click();
      schedule(() => {
        slow = undefined;
        for (const deliver of responses) deliver();
      }, RESPONSE_DELAY_MS);
    });
  }

  const fetchNow = fetch.bind(window);
  window.fetch = async (url, init) => {
    const { method = 'GET', body } = init ?? {};
    if (method !== 'GET')
      onRequest(new URL(new Request(url).url).pathname, typeof body === 'string' ? body : '');
    const response = await fetchNow(url, init);
    if (slow) await new Promise<void>((resolve) => slow?.responses.push(resolve));
    return response;
  };
  window.WebSocket = class extends WebSocket {
    constructor(url: string | URL, protocols?: string | string[]) {
      super(url, protocols);
      for (const type of ['message', 'error', 'close'])
        this.addEventListener(type, (event) => {
          if (!slow || !event.isTrusted) return;
          event.stopImmediatePropagation();
          const copy = new (event.constructor as typeof Event)(type, event);
          slow.responses.push(() => this.dispatchEvent(copy));
        });
    }

    override send(data: string): void {
      super.send(data);
      const calls = /"call":\{"method":"([\w.]+)"(.*?)(?=,\{"id":\d|\]?$)/g;
      if (typeof data === 'string')
        for (const [, method = '', body = ''] of data.matchAll(calls)) onRequest(method, body);
    }
  };
}
