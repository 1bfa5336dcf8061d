/** Push for iOS and Android. Import this file without its extension, so that Metro can choose the web variant. */
import type { Client } from '@parley/sdk';
import * as expo from 'expo-notifications';
import { Platform } from 'react-native';
import { NativePush } from './native-push.ts';
import type { PushPort } from './push-port.ts';

export function createPush(client: Client): PushPort {
  return new NativePush({
    expo,
    provider: Platform.OS === 'ios' ? 'apns' : 'fcm',
    server: client.push,
  });
}
