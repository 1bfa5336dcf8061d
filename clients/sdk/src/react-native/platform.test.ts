/** Covers behavior of Expo and React Native that Node does not share. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { afterEach, describe, it } from 'mocha';
import { createHost } from './host.ts';
import type { NativeModules } from './native-modules.ts';
import { installPolyfills } from './polyfills.ts';

const subscription = { remove: () => undefined };
const modules = {
  Platform: { OS: 'android' },
  AppState: { addEventListener: () => subscription },
} as unknown as NativeModules;

describe('the React Native platform', () => {
  const globals = { Blob, fetch };
  const { timeout } = Object.getOwnPropertyDescriptors(AbortSignal);
  afterEach(() => {
    Object.assign(globalThis, globals);
    Object.defineProperty(AbortSignal, 'timeout', timeout);
  });

  it('adds AbortSignal.timeout to an older runtime', async () => {
    Reflect.deleteProperty(AbortSignal, 'timeout');
    installPolyfills({ modules });
    const signal = AbortSignal.timeout(1);
    assert.equal(signal.aborted, false);
    await once(signal, 'abort');
  });

  it("keeps the Blob that React Native's own fetch needs", () => {
    Object.assign(globalThis, { fetch: { polyfill: true } });
    assert.throws(() => installPolyfills({ modules, files: true }), /EXPO_PUBLIC_USE_RN_FETCH/);
    assert.equal(Blob, globals.Blob);
  });

  it('reports only network events that change the state', () => {
    const wifi = { type: 'WIFI', isConnected: true, isInternetReachable: false };
    const validated = { ...wifi, isInternetReachable: true };
    const cellular = { ...validated, type: 'CELLULAR' };
    const Network: NativeModules['Network'] = {
      addNetworkStateListener(listener) {
        for (const state of [wifi, wifi, validated, cellular, cellular, { isConnected: false }])
          listener({ ...state });
        return subscription;
      },
    };
    const signals: string[] = [];
    createHost({ ...modules, Network }).onSignal((signal) => void signals.push(signal));
    assert.deepEqual(signals, ['online', 'online', 'online', 'offline']);
  });
});
