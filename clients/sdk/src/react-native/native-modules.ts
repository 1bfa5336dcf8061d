/** The parts of React Native and Expo that the SDK calls. */
import { ClientError } from '../protocol/errors.ts';
import type { SqliteConnection } from '../storage/sqlite.ts';

interface Subscription {
  remove(): void;
}

interface NetworkState {
  readonly type?: string;
  readonly isConnected?: boolean;
  readonly isInternetReachable?: boolean;
}

interface KeychainOptions {
  readonly keychainAccessible: number;
}

export interface NativeModules {
  readonly AppState: {
    readonly currentState: string | null | undefined;
    addEventListener(type: 'change', listener: () => void): Subscription;
  };
  readonly Platform: { readonly OS: string };
  readonly Crypto: { getRandomValues(bytes: Uint8Array): Uint8Array };
  readonly Network: {
    addNetworkStateListener(listener: (state: NetworkState) => void): Subscription;
  };
  readonly SecureStore: {
    readonly AFTER_FIRST_UNLOCK_THIS_DEVICE_ONLY: number;
    getItemAsync(key: string, options: KeychainOptions): Promise<string | null>;
    setItemAsync(key: string, value: string, options: KeychainOptions): Promise<void>;
    deleteItemAsync(key: string, options: KeychainOptions): Promise<void>;
  };
  readonly SQLite: { openDatabaseAsync(name: string): Promise<SqliteConnection> };
}

export interface NotificationRequest {
  readonly identifier: string;
  readonly content: { readonly data?: unknown };
  readonly trigger: unknown;
}

export interface NotificationResponse {
  readonly notification: { readonly request: NotificationRequest };
}

export interface NotificationsModule {
  readonly AndroidImportance: { readonly HIGH: number; readonly LOW: number };
  setNotificationChannelAsync(
    id: string,
    channel: { name: string; importance: number },
  ): Promise<unknown>;
  getPermissionsAsync(): Promise<{ granted: boolean; canAskAgain: boolean }>;
  requestPermissionsAsync(): Promise<{ granted: boolean; canAskAgain: boolean }>;
  getDevicePushTokenAsync(): Promise<{ data: unknown }>;
  addPushTokenListener(listener: (token: { data: unknown }) => void): Subscription;
  unregisterForNotificationsAsync(): Promise<void>;
  addNotificationResponseReceivedListener(
    listener: (tap: NotificationResponse) => void,
  ): Subscription;
  getLastNotificationResponse(): NotificationResponse | null;
  clearLastNotificationResponse(): void;
  getPresentedNotificationsAsync(): Promise<{ request: NotificationRequest }[]>;
  scheduleNotificationAsync(request: {
    identifier: string;
    content: { title: string; body: string };
    trigger: { channelId: string } | null;
  }): Promise<unknown>;
  dismissNotificationAsync(identifier: string): Promise<void>;
  dismissAllNotificationsAsync(): Promise<void>;
  setBadgeCountAsync(count: number): Promise<unknown>;
}

/** Each module's package, and a member that identifies the module. */
const PACKAGES = {
  AppState: ['react-native', 'addEventListener'],
  Platform: ['react-native', 'OS'],
  Crypto: ['expo-crypto', 'getRandomValues'],
  Network: ['expo-network', 'addNetworkStateListener'],
  SecureStore: ['expo-secure-store', 'getItemAsync'],
  SQLite: ['expo-sqlite', 'openDatabaseAsync'],
  Notifications: ['expo-notifications', 'getLastNotificationResponse'],
} as const;

export function assertModules(modules: NativeModules | undefined): void {
  for (const name of Object.keys(PACKAGES) as (keyof typeof PACKAGES)[])
    if (name !== 'Notifications') assertModule(name, modules?.[name]);
}

export function assertModule(name: keyof NativeModules | 'Notifications', value: unknown): void {
  const [source, member] = PACKAGES[name];
  if ((value as Record<string, unknown> | undefined)?.[member] !== undefined) return;
  const fix =
    source === 'react-native'
      ? `pass \`import { ${name} } from "${source}"\``
      : `run \`npx expo install ${source}\`, rebuild the app, and pass \`import * as ${name} from "${source}"\``;
  const place = name === 'Notifications' ? 'to expoPush' : 'in `modules`';
  const message = `the native module ${name} is missing or has no ${member}: ${fix} ${place}`;
  throw new ClientError('FEATURE_DISABLED', message);
}
