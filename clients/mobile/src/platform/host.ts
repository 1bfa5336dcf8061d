/** Reports app-state and network changes to the SDK, which then reconnects or probes its connection. */
import { type HostPort, platformHost } from '@parley/sdk';
import { addNetworkStateListener } from 'expo-network';
import { AppState } from 'react-native';
import type { Foreground } from './foreground-transport.ts';

/** On iOS, `inactive` means that a system dialog covers the app, which still counts as the foreground. */
export const FOREGROUND: Foreground = {
  get: () => AppState.currentState !== 'background',
  subscribe(listener) {
    const subscription = AppState.addEventListener('change', listener);
    return () => subscription.remove();
  },
};

export function createHost(): HostPort {
  return {
    ...platformHost(),
    isHidden: () => !FOREGROUND.get(),
    onSignal(signal) {
      // A server on the local network is reachable without the internet, so `isInternetReachable` does not matter.
      const network = addNetworkStateListener(({ isConnected }) =>
        signal(isConnected === false ? 'offline' : 'online'),
      );
      const unsubscribe = FOREGROUND.subscribe(() => {
        if (FOREGROUND.get()) signal('wake');
      });
      return () => {
        network.remove();
        unsubscribe();
      };
    },
  };
}
