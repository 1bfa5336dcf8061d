/** The parts of React Native that talk to the operating system. Its Jest preset only has empty functions for them. */
import type * as ReactNative from 'react-native';
import { getDevice, listen } from './device.ts';
import { createModal } from './modal.ts';

export function installSystem(reactNative: typeof ReactNative): void {
  const device = getDevice();
  const system = {
    AppState: {
      get currentState() {
        return device.appState;
      },
      addEventListener: (type: string, listener: () => void) =>
        listen(`AppState.${type}`, listener),
    },
    Linking: {
      getInitialURL: async () => device.initialUrl,
      addEventListener: (_: 'url', listener: () => void) => listen('url', listener),
      canOpenURL: async () => true,
      openURL: async (url: string) => void device.openedUrls.push(url),
      openSettings: async () => void device.openedUrls.push('app-settings:'),
    },
    BackHandler: {
      addEventListener: (_: 'hardwareBackPress', listener: () => void) => listen('back', listener),
    },
    Modal: createModal(reactNative),
    Share: {
      async share(content: object) {
        device.shared.push(content);
        return { action: 'sharedAction' };
      },
    },
  };
  for (const [name, value] of Object.entries(system))
    Object.defineProperty(reactNative, name, { value });
}
