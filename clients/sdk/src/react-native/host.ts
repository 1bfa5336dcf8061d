/** Reports app-state and network changes to the SDK, which then reconnects or probes its connection. */
import { type HostPort, platformHost } from '../host.ts';
import type { Foreground } from './foreground-transport.ts';
import type { NativeModules } from './native-modules.ts';

/** On iOS, `inactive` means that a system dialog covers the app, which still counts as the foreground. */
export function createForeground({ AppState }: NativeModules): Foreground {
  return {
    get: () => AppState.currentState !== 'background',
    subscribe(listener) {
      const subscription = AppState.addEventListener('change', listener);
      return () => subscription.remove();
    },
  };
}

/** `mayConnect` can also become true in the background. */
export function createHost(
  modules: NativeModules,
  base: HostPort = platformHost(),
  mayConnect?: Foreground,
): HostPort {
  const foreground = createForeground(modules);
  return {
    nowMs: () => base.nowMs(),
    monotonicMs: () => base.monotonicMs(),
    after: (ms, fn) => base.after(ms, fn),
    random: () => base.random(),
    randomBytes: (count) => base.randomBytes(count),
    ...(base.fetch && { fetch: base.fetch }),
    isHidden: () => !foreground.get(),
    onSignal(signal) {
      let previous = '';
      const network = modules.Network.addNetworkStateListener((state) => {
        // Android repeats the state when the signal strength changes. Each repeat would cut the backoff or force a ping.
        const current = [state.type, state.isConnected, state.isInternetReachable].join();
        if (current === previous) return;
        previous = current;
        // A server on the local network is reachable without the internet.
        signal(state.isConnected === false ? 'offline' : 'online');
      });
      const unsubscribe = foreground.subscribe(() => {
        if (foreground.get()) signal('wake');
      });
      const unwatch = mayConnect?.subscribe(() => {
        if (mayConnect.get() && !foreground.get()) signal('wake');
      });
      return () => {
        network.remove();
        unwatch?.();
        unsubscribe();
      };
    },
  };
}
