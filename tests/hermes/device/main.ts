/** Runs in Hermes before the app's bundle, and defines the globals that native code provides on a phone. */
import { call, callAsync, handlers, runNextEvent, runTask } from './bridge.ts';
import { expo } from './expo-modules.ts';
import { callableModules, nativeModules } from './native-modules.ts';
import { fabric, recordSheets } from './screen.ts';

declare const RN$AppRegistry: { runApplication(name: string, parameters: object): void };
declare const HermesInternal: { enablePromiseRejectionTracker(options: object): void };

const ERROR_LEVEL = 3;
const timers = new Set<number>();
let lastTimer = 0;

const createTimer =
  (repeats: boolean) =>
  (callback: (...args: unknown[]) => void, ms = 0, ...args: unknown[]) => {
    const id = ++lastTimer;
    timers.add(id);
    const wait = async (): Promise<void> => {
      await callAsync('runTimer', ms);
      if (!(repeats ? timers.has(id) : timers.delete(id))) return;
      runTask(() => callback(...args));
      if (repeats) void wait();
    };
    void wait();
    return id;
  };
const clearTimer = (id: number): boolean => timers.delete(id);

Object.assign(globalThis, {
  runNextEvent,
  RN$Bridgeless: true,
  RN$registerCallableModule: (name: string, load: () => never) => callableModules.set(name, load),
  RN$LegacyInterop_UIManager_getConstants: () => ({}),
  RN$LegacyInterop_UIManager_getConstantsForViewManager: () => null,
  __nativeComponentRegistry__hasComponent: () => true,
  nativeModuleProxy: nativeModules,
  nativeFabricUIManager: fabric,
  nativeLoggingHook: (text: string, level: number) => level >= ERROR_LEVEL && call('fail', text),
  expo,
  setTimeout: createTimer(false),
  setInterval: createTimer(true),
  requestAnimationFrame: (draw: (now: number) => void) => setTimeout(() => draw(Date.now()), 16),
  clearTimeout: clearTimer,
  clearInterval: clearTimer,
  cancelAnimationFrame: clearTimer,
});
recordSheets();
HermesInternal.enablePromiseRejectionTracker({
  allRejections: true,
  onUnhandled: (_id: number, error?: Error) =>
    call('fail', `Unhandled rejection: ${error?.stack ?? String(error)}`),
});

Object.assign(handlers, {
  start: () => RN$AppRegistry.runApplication('main', { rootTag: 1, initialProps: {} }),
  // oxlint-disable-next-line no-eval
  evaluate: (code: string) => call('answer', (0, eval)(code)),
});
