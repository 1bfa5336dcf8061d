/** The native calls that the SDK needs and that no Expo package offers. Pass this as `modules.ParleyDevice`. */
import type { ParleyDeviceModule } from '@parley/sdk/react-native';
import { requireOptionalNativeModule } from 'expo';
import { AppRegistry, Platform } from 'react-native';

// Android runs timers in the background only during a headless task. The native module ends this one.
if (Platform.OS === 'android')
  AppRegistry.registerHeadlessTask('ParleyDevice', () => () => new Promise<void>(() => undefined));

/** Null in Expo Go and in browsers. */
export const ParleyDevice = requireOptionalNativeModule<ParleyDeviceModule>('ParleyDevice');
