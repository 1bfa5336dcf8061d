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
  readonly SQLite: {
    openDatabaseAsync(name: string): Promise<SqliteConnection & { readonly databasePath?: string }>;
  };
  /** The local Expo module in `clients/mobile/modules`. On iOS, `e2ee` requires it. */
  readonly ParleyDevice?: ParleyDeviceModule | null | undefined;
}

export interface ParleyDeviceModule {
  /** Keeps JavaScript and its timers running in the background, for about 30 s. Replaces a running task. */
  beginBackgroundTask(): void;
  endBackgroundTask(): void;
  /** Takes the path or URI of an existing file or folder. */
  excludeFromBackup(path: string): void;
  /** iOS only. Empties the app's shared `URLCache`, and stops it from writing to disk. */
  disableHttpDiskCache?(): void;
  /** iOS only. Returns the free bytes, including those that the system can purge, or 0 if they are unknown. */
  getAvailableDiskSpace?(): number;
}

interface NativeFile {
  readonly uri: string;
  readonly exists: boolean;
  readonly size: number | null;
  create(options: { overwrite: boolean }): void;
  copy(destination: { readonly uri: string }): Promise<void> | void;
  /** Reads and writes are synchronous before Expo SDK 58. */
  open(mode?: string): {
    offset: number | null;
    readBytes(length: number): Promise<Uint8Array<ArrayBuffer>> | Uint8Array<ArrayBuffer>;
    writeBytes(bytes: Uint8Array): Promise<void> | void;
    close(): void;
  };
}

interface NativeDirectory {
  readonly uri: string;
  readonly exists: boolean;
  create(options: { intermediates: boolean; idempotent: boolean }): void;
  list(): { readonly name: string; delete(): void }[];
  delete(): void;
}

export interface FileSystemModule {
  readonly File: new (uri: string, ...names: string[]) => NativeFile;
  readonly Directory: new (uri: string, ...names: string[]) => NativeDirectory;
  readonly Paths: {
    readonly document: { readonly uri: string };
    readonly cache: { readonly uri: string };
    readonly availableDiskSpace: number | null;
  };
}

export interface TaskManagerModule {
  defineTask(name: string, run: (body: { data: unknown }) => Promise<unknown>): void;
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
  getPresentedNotificationsAsync(): Promise<{ request: NotificationRequest; date?: number }[]>;
  scheduleNotificationAsync(request: {
    identifier: string;
    content: { title: string; body: string };
    trigger: { channelId: string } | null;
  }): Promise<unknown>;
  cancelScheduledNotificationAsync?(identifier: string): Promise<void>;
  registerTaskAsync?(taskName: string): Promise<unknown>;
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
  FileSystem: ['expo-file-system', 'Paths'],
  TaskManager: ['expo-task-manager', 'defineTask'],
} as const;

/** The functions that take the optional modules. */
const RECEIVERS: Partial<Record<keyof typeof PACKAGES, string>> = {
  Notifications: 'expoPush',
  FileSystem: 'expoFiles',
  TaskManager: 'expoPush',
};

export function assertModules(modules: NativeModules | undefined): void {
  for (const name of Object.keys(PACKAGES) as (keyof typeof PACKAGES)[])
    if (!(name in RECEIVERS)) assertModule(name, modules?.[name as keyof NativeModules]);
}

export function assertModule(name: keyof typeof PACKAGES, value: unknown): void {
  const [source, member] = PACKAGES[name];
  if ((value as Record<string, unknown> | undefined)?.[member] !== undefined) return;
  const fix =
    source === 'react-native'
      ? `pass \`import { ${name} } from "${source}"\``
      : `run \`npx expo install ${source}\`, rebuild the app, and pass \`import * as ${name} from "${source}"\``;
  const place = name in RECEIVERS ? `to ${RECEIVERS[name]}` : 'in `modules`';
  const message = `the native module ${name} is missing or has no ${member}: ${fix} ${place}`;
  throw new ClientError('FEATURE_DISABLED', message);
}
