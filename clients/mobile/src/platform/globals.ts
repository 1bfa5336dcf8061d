/** Imported first, so that the polyfills exist before the SDK loads. */
import { getRandomValues } from 'expo-crypto';
import { Platform } from 'react-native';
import { installPolyfills } from './polyfills.ts';

if (Platform.OS !== 'web') installPolyfills(getRandomValues);
