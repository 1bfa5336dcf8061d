/** The state of a simulated phone that outlives the app's process. Mocks read it through `getDevice` and `deviceState`. */
import { EventEmitter } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createFileSystem } from '../../../tests/system/react-native/node-file-system.ts';

export class Device {
  readonly folder = mkdtempSync(join(tmpdir(), 'parley-phone-'));
  readonly fileSystem = createFileSystem(this.folder);
  readonly states = new Map<string, unknown>();
  /** Killing the app emits `kill`, and then removes all listeners. */
  readonly events = new EventEmitter().setMaxListeners(0);
  isOnline = true;
  appState: 'active' | 'background' | 'inactive' = 'active';
  initialUrl: string | null = null;
  /** The arguments of `Linking.openURL`, and `app-settings:` for `Linking.openSettings`. */
  readonly openedUrls: string[] = [];
  /** The arguments of `Share.share`. */
  readonly shared: { message?: string; url?: string }[] = [];
}

/** Each launch loads this module again. */
const shared = globalThis as { device?: Device };

export function selectDevice(device: Device): void {
  shared.device = device;
}

export function getDevice(): Device {
  if (shared.device === undefined) throw new Error('No phone exists yet. Call this inside a step.');
  return shared.device;
}

/** Returns a getter for the state that the current phone keeps under `name`. */
export function deviceState<T>(name: string, create: () => T): () => T {
  return () => {
    const { states } = getDevice();
    if (!states.has(name)) states.set(name, create());
    return states.get(name) as T;
  };
}

export function listen<T>(name: string, listener: (event: T) => void): { remove(): void } {
  const { events } = getDevice();
  events.on(name, listener);
  return { remove: () => void events.off(name, listener) };
}

/** Returns a wrapper for asynchronous native calls, which never run or return once the current process has been killed. */
export function bindToProcess(): <T>(call: () => T | Promise<T>) => Promise<T> {
  let isKilled = false;
  listen('kill', () => (isKilled = true));
  const never = new Promise<never>(() => undefined);
  return async (call) => {
    if (isKilled) return never;
    try {
      return await call();
    } finally {
      if (isKilled) await never;
    }
  };
}
