/** Replaces the Java side of React Native's modules. The network is real, and most other modules do nothing. */
import { call, callAsync, fromBase64, handlers, runTask, toBase64 } from './bridge.ts';

type Headers = [string, string][];
interface Exception {
  readonly message: string;
  readonly stack: readonly {
    methodName: string;
    file: string;
    lineNumber: number;
    column: number;
  }[];
}

const WINDOW = { width: 390, height: 844, scale: 3, fontScale: 1 };
const INERT_MODULES = [
  'AccessibilityInfo',
  'DeviceEventManager',
  'HeadlessJsTaskSupport',
  'ImageLoader',
  'KeyboardObserver',
  'NativeAnimatedModule',
  'NativeDOMCxx',
  // Without values, the flags keep their defaults.
  'NativeReactNativeFeatureFlagsCxx',
  'RNSModule',
  'RNSVGRenderableModule',
  'RNSVGSvgViewModule',
  'SoundManager',
  'ToastAndroid',
  'StatusBarManager',
];

export const callableModules: Map<string, () => { emit(...args: unknown[]): void }> = new Map();

export function emit(name: string, event?: unknown): void {
  callableModules.get('RCTDeviceEventEmitter')?.().emit(name, event);
}
handlers['emit'] = emit;

/** Every other method does nothing. */
export function withInertMethods<T extends object>(module: T): T {
  return new Proxy(module, {
    get(target, name, receiver) {
      if (name in target) return Reflect.get(target, name, receiver);
      if (typeof name !== 'string' || !/^[a-z]/.test(name) || name === 'then') return undefined;
      return name.endsWith('Async') ? () => Promise.resolve(null) : () => undefined;
    },
  });
}

const createModule = (constants: object = {}, methods: object = {}): object =>
  withInertMethods({ getConstants: () => constants, ...methods });

const Networking = {
  // oxlint-disable-next-line max-params -- React Native defines the signature.
  async sendRequest(
    method: string,
    url: string,
    id: number,
    headers: Headers,
    { base64 }: { base64?: string },
  ) {
    try {
      const response = await callAsync('fetch', url, { method, headers }, base64);
      emit('didReceiveNetworkResponse', [id, response.status, {}, url]);
      emit('didCompleteNetworkResponse', [id, null]);
    } catch (error) {
      emit('didCompleteNetworkResponse', [id, String(error)]);
    }
  },
};

const WebSocketModule = {
  connect: (url: string, protocols: string[] | null, _options: object, id: number) =>
    call('openSocket', id, url, protocols ?? []),
  send: (text: string, id: number) => call('sendToSocket', id, text),
  close: (_code: number, _reason: string, id: number) => call('closeSocket', id),
};

function reportException({ message, stack }: Exception): void {
  const frames = stack.map(
    (at) => `\n    at ${at.methodName} (${at.file}:${at.lineNumber}:${at.column})`,
  );
  call('fail', message + frames.join(''));
}

export const nativeModules: Record<string, object> = {
  ...Object.fromEntries(INERT_MODULES.map((name) => [name, createModule()])),
  Appearance: createModule({}, { getColorScheme: () => 'light' }),
  AppState: createModule({ initialAppState: 'active' }),
  DeviceInfo: createModule({ Dimensions: { window: WINDOW, screen: WINDOW } }),
  ExceptionsManager: createModule({}, { reportException }),
  I18nManager: createModule({ isRTL: false }),
  IntentAndroid: createModule(
    {},
    { getInitialURL: async () => null, openURL: async () => true, openSettings: async () => true },
  ),
  NativeMicrotasksCxx: {
    queueMicrotask: (task: () => void) => void Promise.resolve().then(() => runTask(task)),
  },
  NativePerformanceCxx: createModule({}, { now: () => Date.now(), timeOrigin: () => 0 }),
  Networking: createModule({}, Networking),
  PlatformConstants: createModule({ Version: 35, reactNativeVersion: { major: 0, minor: 88 } }),
  QuickBase64: {
    base64FromArrayBuffer(buffer: ArrayBuffer, isUrlSafe: boolean) {
      const text = toBase64(new Uint8Array(buffer));
      return isUrlSafe ? text.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '') : text;
    },
    base64ToArrayBuffer: (text: string) =>
      fromBase64(text.replaceAll('-', '+').replaceAll('_', '/')).buffer,
  },
  ShareModule: { share: async () => ({ action: 'sharedAction' }) },
  SourceCode: createModule({ scriptURL: 'assets://index.android.bundle' }),
  WebSocketModule: createModule({}, WebSocketModule),
};
