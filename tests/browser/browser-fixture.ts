/**
 * The common fixture for most browser tests: a server, a browser and signed-up users. All Company instances share the
 * server and the browser. The first instance starts them and the last one stops them.
 */
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { openBrowser } from './browser.ts';
import {
  closeDevice,
  type Device,
  type DeviceOptions,
  LIGHT_DEVICE,
  uniqueUsername,
  openDevice,
  signUp,
} from './user-actions.ts';
import { RunningServer } from './running-server.ts';

export interface TestUser {
  readonly device: Device;
  readonly name: string;
  readonly username: string;
  /** The user's current page. */
  page: Page;
}

/** The push services, webhooks and linked pages used in tests all run on this machine. */
const SETTINGS = {
  PARLEY_PUSH_PRIVATE: 'on',
  PARLEY_WEBHOOK_PRIVATE: 'on',
  PARLEY_CARDS_PRIVATE: 'on',
  PARLEY_FEATURES_OFF: '',
};

const shared = {
  companies: 0,
  server: undefined as RunningServer | undefined,
  browser: undefined as Promise<Browser> | undefined,
};

/** Create this inside `describe`. */
export class BrowserFixture {
  readonly server: RunningServer = (shared.server ??= new RunningServer(SETTINGS));
  readonly #devices: Device[] = [];
  readonly #options: BrowserContextOptions;

  /** `options` apply to all devices. */
  constructor(options: BrowserContextOptions = LIGHT_DEVICE) {
    this.#options = options;
    shared.companies++;
  }

  async start(): Promise<void> {
    await (shared.browser ??= open(this.server));
  }

  /** Signs up a new user, whose page shows an empty conversation list. */
  async createUser(stem: string, name: string): Promise<TestUser> {
    const device = await this.newDevice();
    const username = uniqueUsername(stem);
    return { device, name, username, page: await signUp(device, username, name) };
  }

  /** Creates a device that is not signed in. Pass `at` to use a server other than the shared one. */
  async newDevice(options: DeviceOptions = {}, at: RunningServer = this.server): Promise<Device> {
    const browser = await shared.browser;
    if (browser === undefined) throw new Error('the company is not there yet');
    const device = await openDevice(browser, () => at.url, { ...this.#options, ...options });
    this.#devices.push(device);
    return device;
  }

  /** Open pages use CPU time, so call this after each test that creates its own devices. */
  async closeDevices(): Promise<void> {
    await Promise.all(this.#devices.splice(0).map(closeDevice));
  }

  async stop(): Promise<void> {
    await this.closeDevices();
    if (--shared.companies > 0) return;
    try {
      await (await shared.browser)?.close();
    } finally {
      await this.server.stop();
    }
  }
}

async function open(server: RunningServer): Promise<Browser> {
  await server.start();
  return openBrowser();
}
