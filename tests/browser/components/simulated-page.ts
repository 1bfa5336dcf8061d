/**
 * A page in Happy DOM, which has no layout. Importing this file installs the page's globals, because React DOM reads
 * them when it loads.
 */
import { Window } from 'happy-dom';
import type { ReactNode } from 'react';
import { waitFor } from '../../../core/testing/wait-for.ts';

const simulated = new Window({ url: 'http://127.0.0.1' });
// Node's own timers, fetch and WebSocket stay in place.
for (const name of Object.getOwnPropertyNames(simulated))
  if (name === 'localStorage' || name === 'sessionStorage' || !(name in globalThis))
    Object.defineProperty(globalThis, name, { value: Reflect.get(simulated, name) });
// Happy DOM lacks the Popover API.
for (const [method, newState] of Object.entries({ showPopover: 'open', hidePopover: 'closed' }))
  Reflect.set(HTMLElement.prototype, method, function (this: HTMLElement) {
    this.dispatchEvent(Object.assign(new window.Event('toggle'), { newState }));
  });
const { createRoot } = await import('react-dom/client');

export class SimulatedPage {
  /** Includes the errors of event handlers, and those that an error boundary caught. */
  readonly errors: unknown[] = [];
  readonly #container = document.body.appendChild(document.createElement('div'));
  readonly #root = createRoot(this.#container, {
    onCaughtError: (error) => this.errors.push(error),
    onUncaughtError: (error) => this.errors.push(error),
  });

  readonly #onError = ({ error }: ErrorEvent): void => void this.errors.push(error);

  render(node: ReactNode): void {
    addEventListener('error', this.#onError);
    this.#root.render(node);
  }

  close(): void {
    this.#root.unmount();
    this.#container.remove();
    removeEventListener('error', this.#onError);
  }

  /** Returns the matches in the page and its shadow roots whose text or label contains `text`. */
  query(selector: string, text = ''): HTMLElement[] {
    return this.#listRoots()
      .flatMap((root) => [...root.querySelectorAll<HTMLElement>(selector)])
      .filter((node) =>
        `${node.getAttribute('aria-label') ?? ''} ${node.textContent}`.includes(text),
      );
  }

  async find(selector: string, text = ''): Promise<HTMLElement> {
    await this.#waitFor(() => this.query(selector, text).length > 0, `${selector} "${text}"`);
    return this.query(selector, text)[0] as HTMLElement;
  }

  waitForRemoval(selector: string, text = ''): Promise<void> {
    return this.#waitFor(() => this.query(selector, text).length === 0, `no ${selector} "${text}"`);
  }

  async click(selector: string, text: string): Promise<void> {
    (await this.find(selector, text)).click();
  }

  /** Replaces the text of the message field, and presses Enter. */
  async submit(text: string): Promise<void> {
    const field = await this.find('textarea');
    // React ignores a value that is assigned through the element's own setter.
    Reflect.set(HTMLTextAreaElement.prototype, 'value', text, field);
    field.dispatchEvent(new InputEvent('input', { bubbles: true }));
    await this.find('textarea', text);
    field.dispatchEvent(new KeyboardEvent('keydown', { key: 'Enter', bubbles: true }));
  }

  async #waitFor(isMet: () => boolean, expected: string): Promise<void> {
    await waitFor(
      () => this.errors.length > 0 || isMet(),
      () =>
        `${expected} in: ${this.#listRoots()
          .map((root) => root.textContent)
          .join(' | ')}`,
    );
    if (this.errors.length > 0) throw this.errors.splice(0)[0];
  }

  #listRoots(): (HTMLElement | ShadowRoot)[] {
    const hosts = [...this.#container.querySelectorAll('[data-parley]')];
    return [this.#container, ...hosts.flatMap(({ shadowRoot }) => shadowRoot ?? [])];
  }
}
