/** Android can recreate the root component while JavaScript keeps running, so the account lives outside it. */
import { expoFiles, type NativeModules, PasswordAccount } from '@parley/sdk/react-native';
import * as Crypto from 'expo-crypto';
import * as FileSystem from 'expo-file-system';
import * as Network from 'expo-network';
import * as Keychain from 'expo-secure-store';
import * as SQLite from 'expo-sqlite';
import { AppState, Platform } from 'react-native';
import { ParleyDevice } from '../../modules/parley-device/index.ts';
import { encryption } from './create-encryption';
import { createPush } from '../push/create-push';

/** Browsers have no secure storage. The web build exists for development and tests. */
const WEB_STORAGE: NativeModules['SecureStore'] = {
  AFTER_FIRST_UNLOCK_THIS_DEVICE_ONLY: 0,
  getItemAsync: async (key) => localStorage.getItem(key),
  setItemAsync: async (key, value) => localStorage.setItem(key, value),
  deleteItemAsync: async (key) => localStorage.removeItem(key),
};
export const SecureStore = Platform.OS === 'web' ? WEB_STORAGE : Keychain;

export const account = new PasswordAccount({
  modules: { AppState, Crypto, Network, ParleyDevice, Platform, SecureStore, SQLite },
  push: createPush,
  badgeCountsReplies: true,
  files: expoFiles(FileSystem),
  ...(encryption && { e2ee: encryption }),
  deviceName: `Parley for ${Platform.select({ ios: 'iOS', android: 'Android', default: 'mobile' })}`,
  // Installed apps have their data in these files.
  databases: { messages: 'messages.db', items: 'app.db' },
});
