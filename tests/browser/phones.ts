/** Chromium as an Android phone and WebKit with an iPhone's user agent, behind one interface. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { BrowserProcesses } from './browser-processes.ts';
import { openBrowser } from './browser.ts';
import { ELEMENT_KEY, WebDriverPage } from './webdriver.ts';
import { openWebKit } from './webkit.ts';
import type { PseudoLocale } from './pseudo-locale.ts';

/** Registers a function that closes the browser. */
type OnEnd = (close: () => Promise<void>) => void;

const viewport = { width: 390, height: 844 };
const ANDROID = 'Mozilla/5.0 (Linux; Android 10; K) Chrome/140.0.0.0 Mobile';
const IPHONE = 'Mozilla/5.0 (iPhone; CPU iPhone OS 18_0 like Mac OS X) Safari/604.1';

export async function openAndroid(
  onEnd: OnEnd,
  pseudoLocale: PseudoLocale,
): Promise<WebDriverPage> {
  const browser = await openBrowser();
  onEnd(() => browser.close());
  const context = await browser.newContext({
    viewport,
    userAgent: ANDROID,
    isMobile: true,
    hasTouch: true,
  });
  await pseudoLocale.install(context);
  const page = await context.newPage();
  return new WebDriverPage(async (command, { id = '', url, value, text, script, args }) => {
    if (command === 'Navigate') return page.goto(String(url));
    if (command === 'FindElement') return { [ELEMENT_KEY]: value };
    if (command === 'ElementSendKeys') return page.locator(id).fill(String(text));
    if (command === 'TakeScreenshot') return (await page.screenshot()).toString('base64');
    if (command === 'SetWindowRect') throw new Error('the size of a phone is fixed');
    return page.evaluate(`(function () { ${String(script)} })(...${JSON.stringify(args)})`);
  });
}

/** WebKitGTK cannot emulate a touch screen. */
export async function openIPhone(onEnd: OnEnd): Promise<WebDriverPage> {
  const processes = new BrowserProcesses();
  onEnd(() => processes.stop());
  // With its usual padding, the toolbar keeps the window wider than a phone.
  for (const version of ['gtk-3.0', 'gtk-4.0']) {
    const folder = join(processes.home, '.config', version);
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, 'gtk.css'), '* { padding: 0; margin: 0; min-width: 0; }');
  }
  const page = await openWebKit(processes, IPHONE);
  await page.setViewport(viewport.width, viewport.height);
  return page;
}
