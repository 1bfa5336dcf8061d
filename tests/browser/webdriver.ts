/** The subset of W3C WebDriver commands that the end-to-end tests need, over any transport. */
import assert from 'node:assert/strict';
import { waitFor, waitForSuccess } from '../../core/testing/wait-for.ts';
import { WAIT_MS } from './user-actions.ts';

export const ENTER = '\uE007';
export const ELEMENT_KEY = 'element-6066-11e4-a52e-4f735466cecf';

/** Marionette's names for the commands. */
export type Command =
  | 'Navigate'
  | 'FindElement'
  | 'ElementSendKeys'
  | 'ExecuteScript'
  | 'SetWindowRect'
  | 'TakeScreenshot';

export interface CommandParameters {
  /** The element that the command acts on. */
  readonly id?: string;
  readonly [name: string]: unknown;
}

/** Resolves with the command's value, and rejects with the browser's error. */
export type Transport = (command: Command, parameters: CommandParameters) => Promise<unknown>;

export class WebDriverPage {
  readonly #send: Transport;

  constructor(send: Transport) {
    this.#send = send;
  }

  async goto(url: string): Promise<void> {
    await this.#send('Navigate', { url });
  }

  /**
   * Waits for an enabled element and clicks it from within the page. WebDriver's own clicks and key presses take several
   * steps, so they can miss an element that moves, loses focus or is rendered again in between.
   */
  async click(selector: string): Promise<void> {
    const script = `const element = document.querySelector(arguments[0]);
      if (element === null || element.disabled) throw new Error('no enabled element');
      element.click();`;
    await this.#retry(selector, () => this.#send('ExecuteScript', { script, args: [selector] }));
  }

  /** Waits until the element with this label or text is on the screen and not covered. Nothing scrolls. */
  async see(selector: string, text = ''): Promise<void> {
    await this.#withExposed(selector, text, '');
  }

  /** Like `see`, and then dispatches a mouse event. A long press causes `contextmenu`. */
  async tap(selector: string, text = '', event: 'click' | 'contextmenu' = 'click'): Promise<void> {
    await this.#withExposed(selector, text, event);
  }

  async setViewport(width: number, height: number): Promise<void> {
    await this.#retry('window', async () => {
      const [x, y] = await this.evaluate((): [number, number] => [
        outerWidth - innerWidth,
        outerHeight - innerHeight,
      ]);
      await this.#send('SetWindowRect', { width: width + x, height: height + y });
      assert.deepEqual(await this.evaluate(() => [innerWidth, innerHeight]), [width, height]);
    });
  }

  async screenshot(): Promise<Buffer> {
    return Buffer.from(String(await this.#send('TakeScreenshot', {})), 'base64');
  }

  /** Types into a field. For a file input, `text` is the path of the file to choose. */
  async type(selector: string, text: string): Promise<void> {
    await this.#withElement(selector, (id) => this.#send('ElementSendKeys', { id, text }));
  }

  async waitForElement(selector: string): Promise<void> {
    await this.#withElement(selector, async () => {});
  }

  /** Runs `script` in the page, which means that it cannot use any of the test's variables. */
  async evaluate<T>(script: () => T): Promise<Awaited<T>> {
    const body = `return (${script.toString()})();`;
    return (await this.#send('ExecuteScript', { script: body, args: [] })) as Awaited<T>;
  }

  /** Polls `script` until `isExpected` accepts its result, and returns that result. */
  async waitForResult<T>(
    script: () => T,
    isExpected: (result: Awaited<T>) => boolean,
  ): Promise<Awaited<T>> {
    let result = await this.evaluate(script);
    await waitFor(
      async () => isExpected((result = await this.evaluate(script))),
      () => `${isExpected.toString()}. The last result was ${JSON.stringify(result)}`,
      { timeoutMs: WAIT_MS },
    ).catch((cause: unknown) => this.#fail(String(cause)));
    return result;
  }

  /** Retries, because WebDriver does not wait for elements and a render may replace the element between two commands. */
  async #withElement(selector: string, act: (id: string) => Promise<unknown>): Promise<void> {
    await this.#retry(selector, async () => {
      const found = await this.#send('FindElement', { using: 'css selector', value: selector });
      await act((found as Record<typeof ELEMENT_KEY, string>)[ELEMENT_KEY]);
    });
  }

  async #withExposed(...args: Parameters<typeof actOnExposed>): Promise<void> {
    const script = `(${actOnExposed.toString()})(...arguments);`;
    await this.#retry(args.join(' '), () => this.#send('ExecuteScript', { script, args }));
  }

  async #retry(selector: string, attempt: () => Promise<unknown>): Promise<void> {
    await waitForSuccess(attempt, { timeoutMs: WAIT_MS }).catch((cause: unknown) =>
      this.#fail(`Cannot use the element "${selector}". ${String(cause)}`),
    );
  }

  async #fail(problem: string): Promise<never> {
    const text = await this.evaluate(
      () => `${navigator.userAgent}\n${document.body.innerText}`,
    ).catch(String);
    throw new Error(`${problem}\nThe page shows:\n${text}`);
  }
}

/** Runs in the page. */
function actOnExposed(selector: string, text: string, event: string): void {
  for (const element of document.querySelectorAll(selector)) {
    if (
      element.matches(':disabled') ||
      !`${element.ariaLabel} ${element.textContent}`.includes(text)
    )
      continue;
    const { x, y, width, height } = element.getBoundingClientRect();
    const [clientX, clientY] = [x + width / 2, y + height / 2];
    if (!element.contains(document.elementFromPoint(clientX, clientY))) continue;
    if (event !== '')
      element.dispatchEvent(
        new MouseEvent(event, { clientX, clientY, bubbles: true, cancelable: true }),
      );
    return;
  }
  throw new Error('it is missing, covered or off the screen');
}
