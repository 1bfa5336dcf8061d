/**
 * Runs a bundled React Native app in Node, and evaluates the expressions that the parent sends. SQLite and the network are
 * real. The other native modules are simulated, and views render into Happy DOM.
 */
import { EventEmitter } from 'node:events';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { runInThisContext } from 'node:vm';
import { Window } from 'happy-dom';
import { createElement, type FunctionComponent, type ReactNode } from 'react';
import { createRoot } from 'react-dom/client';
import { createFileSystem } from '../../system/react-native/node-file-system.ts';

export interface Reply {
  readonly value?: unknown;
  readonly error?: string;
}

const events = new EventEmitter();
const listen = (name: string, listener: () => void): object => {
  events.on(name, listener);
  return { remove: () => events.off(name, listener) };
};
const ignore = async (): Promise<void> => undefined;
const View = ({ children }: { children: ReactNode }): ReactNode =>
  createElement('div', {}, children);
const AppState = { currentState: 'active', addEventListener: listen };

const nativeModules = {
  'react-native': {
    AppState,
    Platform: { OS: 'ios', select: ({ ios }: { ios: unknown }) => ios },
    View,
    Text: View,
    KeyboardAvoidingView: View,
    Button: (props: { title: string; disabled?: boolean; onPress: () => void }) =>
      createElement('button', { disabled: props.disabled, onClick: props.onPress }, props.title),
    TextInput(props: { value: string; onChangeText: (text: string) => void }) {
      events.removeAllListeners('type').on('type', props.onChangeText);
      return `[${props.value}]`;
    },
    FlatList: (props: { data: unknown[]; renderItem: (row: object) => ReactNode }) =>
      createElement('div', {}, ...props.data.map((item) => props.renderItem({ item }))),
  },
  expo: {
    requireOptionalNativeModule: () => ({
      beginBackgroundTask: ignore,
      endBackgroundTask: ignore,
      excludeFromBackup: ignore,
    }),
  },
  'expo-file-system': createFileSystem(process.cwd()),
  'expo-task-manager': { defineTask: ignore },
  'react-native-quick-crypto': { subtle: crypto.subtle },
  'expo-crypto': { getRandomValues: crypto.getRandomValues.bind(crypto) },
  'expo-network': {
    addNetworkStateListener: (listener: () => void) => listen('network', listener),
  },
  'expo-secure-store': {
    getItemAsync: async (key: string) => (existsSync(key) ? readFileSync(key, 'utf8') : null),
    setItemAsync: async (key: string, value: string) => writeFileSync(key, value),
    deleteItemAsync: async (key: string) => rmSync(key, { force: true }),
  },
  'expo-sqlite': {
    async openDatabaseAsync(name: string) {
      const database = new DatabaseSync(name);
      return {
        execAsync: async (sql: string) => database.exec(sql),
        getAllAsync: async (sql: string, values: string[]) => database.prepare(sql).all(...values),
        getFirstAsync: async (sql: string, key: string) => database.prepare(sql).get(key),
        runAsync: async (sql: string, ...values: string[]) => database.prepare(sql).run(...values),
        closeAsync: async () => database.close(),
      };
    },
  },
  'expo-notifications': {
    getPermissionsAsync: async () => ({ granted: true }),
    getDevicePushTokenAsync: async () => ({ data: 'a'.repeat(64) }),
    addPushTokenListener: (listener: () => void) => listen('token', listener),
    addNotificationResponseReceivedListener: (listener: () => void) => listen('tap', listener),
    getLastNotificationResponse: () => null,
    clearLastNotificationResponse: ignore,
    dismissNotificationAsync: ignore,
    dismissAllNotificationsAsync: ignore,
    unregisterForNotificationsAsync: ignore,
    setBadgeCountAsync: ignore,
  },
};

// React Native has `window`, but no `document`.
const page = new Window();
const screen = page.document.createElement('main');
Object.assign(globalThis, { window: page, nativeModules, events, screen, AppState });
const app = (await import(process.argv[2] ?? '')) as { App?: FunctionComponent };
Object.assign(globalThis, app);
if (app.App) createRoot(screen as unknown as Element).render(createElement(app.App));

const reply = (message: Reply): unknown => process.send?.(message);
process.on('message', (code: string) => {
  (runInThisContext(`(async () => (${code}))()`) as Promise<unknown>).then(
    (value) => reply({ value }),
    (error: Error) => reply({ error: error.message }),
  );
});
process.on('disconnect', () => process.exit());
reply({});
