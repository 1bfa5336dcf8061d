/** The timers and the network of one run of the app. They all stop when the app is killed. */
import * as timers from 'node:timers';
import {
  findProxy,
  getClosedUrl,
  nodeGlobals,
} from '../../../tests/browser/mobile/phone-network.ts';
import { bindToProcess, getDevice, listen } from './device.ts';

export function installProcessGlobals(): void {
  // Hermes has no `crypto`. The SDK builds it from the native modules.
  Reflect.deleteProperty(globalThis, 'crypto');
  const globals = { ...nodeGlobals, ...createTimers(), ...createNetwork() };
  for (const [name, value] of Object.entries(globals))
    Object.defineProperty(globalThis, name, { value, writable: true, configurable: true });
}

function createTimers() {
  let isKilled = false;
  listen('kill', () => (isKilled = true));
  type Callback = (...values: unknown[]) => void;
  const guard =
    (callback: Callback): Callback =>
    (...values) =>
      isKilled || callback(...values);
  return {
    setTimeout: (callback: Callback, ms?: number, ...values: unknown[]) =>
      timers.setTimeout(guard(callback), ms, ...values).unref(),
    setInterval: (callback: Callback, ms?: number, ...values: unknown[]) =>
      timers.setInterval(guard(callback), ms, ...values).unref(),
    setImmediate: (callback: Callback, ...values: unknown[]) =>
      timers.setImmediate(guard(callback), ...values),
  };
}

function createNetwork() {
  const device = getDevice();
  const whileAlive = bindToProcess();
  let isKilled = false;
  listen('kill', () => (isKilled = true));

  /** The phone reaches only the servers that a test has connected, each through its proxy. */
  function route(url: string): string | undefined {
    const [, scheme = '', host = '', rest = ''] = /^(\w+):\/\/([^/?#]+)(.*)/.exec(url) ?? [];
    const proxy = device.isOnline && !isKilled ? findProxy(host) : undefined;
    return proxy && `${proxy.url.replace('http', scheme)}${rest}`;
  }

  return {
    fetch: (url: string | URL, init?: RequestInit) =>
      whileAlive(async () => {
        try {
          const target = route(String(url));
          if (target === undefined) throw new Error('Unable to resolve host');
          const response = await nodeGlobals.fetch(target, init);
          return Object.defineProperty(response, 'url', { value: String(url) });
        } catch (cause) {
          // Expo's `FetchError`, which it also throws for an aborted request.
          throw new Error(`fetch failed: ${(cause as Error).message}`, { cause });
        }
      }),
    WebSocket: class extends nodeGlobals.WebSocket {
      constructor(url: string, protocols?: string | string[]) {
        super(route(url) ?? getClosedUrl(), protocols);
        for (const type of ['open', 'message', 'error', 'close'])
          this.addEventListener(type, (event) => isKilled && event.stopImmediatePropagation());
      }
    },
  };
}
