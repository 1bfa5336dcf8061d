/** A phone-sized page with the mobile app's web build. */
import assert from 'node:assert/strict';
import type { Browser, Locator, Page } from 'playwright-core';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { checkAccessibility } from '../accessibility-check.ts';
import { PASSWORD, WAIT_MS } from '../user-actions.ts';

export class AppPage {
  readonly page: Page;
  /** Uncaught errors and failed checks. They are collected so that one run reports every screen. */
  readonly problems: string[] = [];

  private constructor(page: Page) {
    this.page = page;
    page.setDefaultTimeout(WAIT_MS);
    page.on('pageerror', (error) => this.problems.push(error.message));
  }

  static async open(browser: Browser, url: string, locale = 'en-GB'): Promise<AppPage> {
    const viewport = { width: 390, height: 844 };
    const deviceScaleFactor = process.env['SCREENSHOTS'] === undefined ? 1 : 2;
    const app = new AppPage(await browser.newPage({ viewport, deviceScaleFactor, locale }));
    // Without this class, expo-camera downloads a decoder.
    await app.page.addInitScript(
      'window.BarcodeDetector = class { static getSupportedFormats = async () => ["qr_code"]; detect = async () => [] }',
    );
    await app.page.goto(url);
    return app;
  }

  findButton(name: string | RegExp): Locator {
    return this.page.getByRole('button', { name, exact: true }).last();
  }

  findMessage(hasText: string): Locator {
    return this.page.getByTestId('message').filter({ hasText, visible: true }).last();
  }

  async tap(...names: (string | RegExp)[]): Promise<void> {
    for (const name of names) await this.findButton(name).click();
  }

  async hold(target: Locator): Promise<void> {
    await target.hover();
    await this.page.mouse.down();
    await this.page.getByRole('dialog').waitFor();
    await this.page.mouse.up();
  }

  fill(name: string, text: string): Promise<void> {
    return this.page
      .getByLabel(name, { exact: true })
      .and(this.page.locator('input, textarea'))
      .filter({ visible: true })
      .fill(text);
  }

  see(text: string | RegExp): Promise<void> {
    return this.page.getByText(text).filter({ visible: true }).first().waitFor();
  }

  async send(text: string): Promise<void> {
    await this.fill('Message', text);
    await this.tap('Send');
    await this.findButton('Record a voice message').waitFor();
  }

  async signIn(username: string, password: string = PASSWORD): Promise<void> {
    await this.fill('Username or email address', username);
    await this.fill('Password', password);
    await this.tap('Sign in');
  }

  async waitUntilOnScreen(locator: Locator): Promise<void> {
    await waitFor(async () => {
      const top = (await locator.boundingBox())?.y ?? 0;
      return top > 60 && top < 784;
    }, 'the message between the header and the composer');
  }

  async waitForImage(parent: Locator): Promise<void> {
    await parent.getByTestId('thumbnail').locator('img').first().waitFor({ state: 'attached' });
  }

  setVisibility(state: 'hidden' | 'visible'): Promise<void> {
    return this.page.evaluate((value) => {
      Object.defineProperty(document, 'visibilityState', { value, configurable: true });
      document.dispatchEvent(new Event('visibilitychange'));
    }, state);
  }

  /** Waits for `text`, and checks the layout and the accessibility in both themes. */
  async check(screen: string, text?: string | RegExp): Promise<void> {
    const { page } = this;
    if (text !== undefined) await this.see(text);
    await page.mouse.move(0, 0);
    try {
      await checkAccessibility(page, `mobile ${screen}`, () => page.waitForFunction(isSettled));
      assert.deepEqual(await page.evaluate(findOverflow), [], `${screen} overflows`);
    } catch (error) {
      if (!(error instanceof assert.AssertionError)) throw error;
      this.problems.push(`${screen}: ${JSON.stringify(error.actual)}`);
    }
  }

  /** Searches the bytes of the SQLite files. */
  hasOnDisk(text: string): Promise<boolean> {
    return this.page.evaluate(async (wanted) => {
      const search = async (folder: FileSystemDirectoryHandle): Promise<boolean> => {
        for await (const entry of folder.values())
          if (
            entry.kind === 'directory'
              ? await search(entry)
              : (await (await entry.getFile()).text()).includes(wanted)
          )
            return true;
        return false;
      };
      // A read fails if the file changes at the same time.
      for (let attempt = 0; ; attempt++)
        try {
          return await search(await navigator.storage.getDirectory());
        } catch (error) {
          if (attempt === 50) throw error;
        }
    }, text);
  }
}

/** Runs in the page. React applies the theme some time after the media query has changed, and sheets fade in. */
function isSettled(): boolean {
  const isLight = matchMedia('(prefers-color-scheme: light)').matches;
  return (
    [...document.querySelectorAll('main')].every(
      (main) => (getComputedStyle(main).backgroundColor === 'rgb(255, 255, 255)') === isLight,
    ) &&
    document
      .getAnimations()
      .every(
        ({ effect, playState }) =>
          playState !== 'running' || effect?.getTiming().iterations === Infinity,
      )
  );
}

/** Runs in the page. Returns the texts and controls that leave the screen sideways, except in a horizontal list. */
function findOverflow(): string[] {
  const canScroll = (box: Element | null): boolean =>
    box !== null && (getComputedStyle(box).overflowX === 'auto' || canScroll(box.parentElement));
  return [...document.querySelectorAll('div[dir=auto], h1, h2, button, input, textarea, img')]
    .filter((element) => {
      const { left, right } = element.getBoundingClientRect();
      return (left < -1 || right > innerWidth + 1) && !canScroll(element);
    })
    .map((element) => element.ariaLabel ?? element.textContent);
}
