/** Launches Chromium for tests. */
import { type Browser, chromium } from 'playwright-core';
import { findChromium } from './chromium.ts';

/** Chromium only honors the last `--disable-features` flag, so ours must repeat Playwright's list. */
const PLAYWRIGHT_OFF = [
  'AvoidUnnecessaryBeforeUnloadCheckSync',
  'DestroyProfileOnBrowserClose',
  'HttpsUpgrades',
  'HttpsFirstBalancedModeAutoEnable',
  'LensOverlay',
  'MediaRouter',
  'PaintHolding',
  'ThirdPartyStoragePartitioning',
  'AvoidCorsURLLoaderRestartOnRedirect',
  'OptimizationHints',
  'NetworkTimeServiceQuerying',
  'AimEnabled',
  'PreconnectToSearch',
];
/** Hidden pages used by the address bar. They cost half a second of CPU time for each new window. */
const POPUPS = ['WebUIOmniboxPopup', 'WebUIOmniboxAimPopup', 'WebUIOmniboxFullPopup'];

const FLAGS = [
  '--no-sandbox',
  '--disable-gpu',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
  '--no-first-run',
  // A fake microphone that plays a tone and does not trigger a permission prompt.
  '--use-fake-device-for-media-stream',
  '--use-fake-ui-for-media-stream',
  // The TURN server of the call tests listens on loopback.
  '--allow-loopback-in-peer-connection',
];

/** Launches Chromium with as few processes as possible, which cuts a test's CPU time by a fifth. */
export function openBrowser(flags: readonly string[] = []): Promise<Browser> {
  return launch(
    ['SpareRendererForSitePerProcess'],
    ['--in-process-gpu', '--enable-features=NetworkServiceInProcess2', ...flags],
  );
}

export const benchmarkBrowsers: WeakSet<Browser> = new WeakSet();

/** Keeps Chromium's usual processes, so that timings match what a user sees. */
export async function openBenchmarkBrowser(): Promise<Browser> {
  const browser = await launch([], []);
  benchmarkBrowsers.add(browser);
  return browser;
}

async function launch(disabled: readonly string[], flags: readonly string[]): Promise<Browser> {
  const path = findChromium();
  if (path === undefined)
    throw new Error('Chromium is not installed. Run: apt-get install chromium');
  const features = [...PLAYWRIGHT_OFF, ...POPUPS, ...disabled].join(',');
  const args = [`--disable-features=${features}`, ...FLAGS, ...flags];
  return chromium.launch({ executablePath: path, headless: true, args });
}
