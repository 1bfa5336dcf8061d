/** The `expo` package, with the app's local module `ParleyDevice`. */
import type { ComponentType } from 'react';
import { Platform } from 'react-native';
import { deviceState, getDevice } from '../device.ts';

export { useEvent, useEventListener } from '../../node_modules/expo/build/hooks/useEvent.js';

export const PermissionStatus = {
  GRANTED: 'granted',
  UNDETERMINED: 'undetermined',
  DENIED: 'denied',
};

export const parleyDevice = deviceState('ParleyDevice', () => ({
  hasBackgroundTask: false,
  excludedFromBackup: new Set<string>(),
}));

let root: ComponentType = () => null;

export function registerRootComponent(component: ComponentType): void {
  root = component;
}

export function getRootComponent(): ComponentType {
  return root;
}

export function requireOptionalNativeModule(name: string): object | null {
  if (name !== 'ParleyDevice') return null;
  return {
    beginBackgroundTask: () => void (parleyDevice().hasBackgroundTask = true),
    endBackgroundTask: () => void (parleyDevice().hasBackgroundTask = false),
    excludeFromBackup: (path: string) => void parleyDevice().excludedFromBackup.add(path),
    ...(Platform.OS === 'ios' && {
      disableHttpDiskCache: () => undefined,
      getAvailableDiskSpace: () => getDevice().fileSystem.disk.freeBytes,
    }),
  };
}
