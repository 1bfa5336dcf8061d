/** Replaces the native views, which are never laid out. The test reads and operates React's own tree instead. */
import { call, handlers } from './bridge.ts';
import { emit, withInertMethods } from './native-modules.ts';

type Props = Record<string, unknown>;
type Handler = (event?: unknown) => void;
type Factory = (...args: { exports: Props }[]) => void;
interface Fiber {
  readonly type: unknown;
  readonly child: Fiber | null;
  readonly sibling: Fiber | null;
  readonly return: Fiber | null;
  readonly memoizedProps: Props | string | null;
  readonly stateNode: { readonly current: Fiber };
}

export interface Control {
  readonly action: 'tap' | 'longPress' | 'type';
  readonly label: string;
  readonly isDangerous: boolean;
}

/** Only the top sheet or the focused screen is visible. */
export interface Screen {
  route?: { readonly name: string; readonly params?: object };
  /** For each open sheet, the stack frame that created it. */
  readonly sheets: string[];
  texts: string[];
  controls: Control[];
}

const origins = new WeakMap<object, string>();
let root: Fiber | undefined;
let actions: Handler[] = [];
let closeSheet: Handler | undefined;

export const fabric: object = withInertMethods({
  // oxlint-disable-next-line max-params -- React Native defines the signature.
  createNode(_tag: number, name: string, _rootTag: number, _props: object, fiber: Fiber) {
    for (root = fiber; root.return !== null;) root = root.return;
    if (name === 'RNCSafeAreaProvider') {
      const nativeEvent = { insets: { top: 0, right: 0, bottom: 0, left: 0 }, frame: {} };
      setTimeout(() => getHandler(fiber.memoizedProps, 'onInsetsChange')?.({ nativeEvent }));
    }
    return {};
  },
  cloneNodeWithNewChildren: () => ({}),
  cloneNodeWithNewChildrenAndProps: () => ({}),
  cloneNodeWithNewProps: () => ({}),
  createChildSet: () => [],
});

/** Wraps React's `jsx` when Metro loads it, to record the line of source that creates each sheet. */
export function recordSheets(): void {
  let define: (factory: Factory, ...rest: unknown[]) => void;
  let isWrapped = false;
  const wrap =
    (jsx: (...args: unknown[]) => { props: Props }) =>
    (...args: unknown[]) => {
      const element = jsx(...args);
      if ('onClose' in element.props || 'onRequestClose' in element.props)
        origins.set(element.props, new Error().stack?.split('\n')[2] ?? '');
      return element;
    };
  const defineWrapped: typeof define = (factory, ...rest) =>
    define(
      (...args) => {
        factory(...args);
        const exports = args[4]?.exports;
        if (isWrapped || !exports || !Object.hasOwn(exports, 'jsxs')) return;
        isWrapped = true;
        for (const name of ['jsx', 'jsxs']) exports[name] = wrap(exports[name] as never);
      },
      ...rest,
    );
  Object.defineProperty(globalThis, '__d', {
    get: () => (define as unknown) && defineWrapped,
    set(value: typeof define) {
      define = value;
    },
  });
}

function readScreen(): Screen {
  const screen: Screen = { sheets: [], texts: [], controls: [] };
  [actions, closeSheet] = [[], undefined];
  let isCovered = false;
  const add = (control: Control, action: Handler | undefined): void => {
    if (action === undefined || isCovered) return;
    screen.controls.push(control);
    actions.push(action);
  };
  /** `outer` has the props of the components between this fiber and the view above it. */
  const visit = (fiber: Fiber, outer: Props): void => {
    const own = typeof fiber.memoizedProps === 'object' ? (fiber.memoizedProps ?? {}) : {};
    const props = { ...outer, ...own };
    const { type } = fiber;
    const isSheet = type === 'ModalHostView';
    if (type === 'RNSScreen' && own['aria-hidden']) return;
    if (own['route'] && own['navigation']) screen.route = own['route'] as never;
    if (origins.has(own)) screen.sheets.push(origins.get(own) ?? '');
    if (isSheet) {
      [screen.texts, screen.controls, actions, isCovered] = [[], [], [], false];
      closeSheet = getHandler(own, 'onRequestClose');
    }
    if (type === 'RCTText' && !isCovered) screen.texts.push(readText(fiber));
    const field = type === 'AndroidTextInput' ? getHandler(props, 'onChangeText') : undefined;
    if (typeof type === 'string' && (own['onClick'] || field) && !props['disabled']) {
      const name = own['accessibilityLabel'] ?? own['placeholder'];
      const label = typeof name === 'string' ? normalize(name) : readText(fiber);
      const control = { label, isDangerous: props['kind'] === 'danger' };
      add({ ...control, action: 'type' }, field);
      add({ ...control, action: 'tap' }, field ? undefined : getHandler(props, 'onPress'));
      add({ ...control, action: 'longPress' }, getHandler(props, 'onLongPress'));
    }
    for (let child = fiber.child; child; child = child.sibling)
      visit(child, typeof type === 'string' ? {} : props);
    if (isSheet) isCovered = true;
  };
  if (root) visit(root.stateNode.current, {});
  return closeSheet ? screen : { ...screen, sheets: [] };
}

function getHandler(props: Fiber['memoizedProps'], name: string): Handler | undefined {
  return ((props as Props)[name] ?? undefined) as Handler | undefined;
}

function readText(fiber: Fiber): string {
  const read = (first: Fiber | null): string => {
    if (first === null) return '';
    const text = typeof first.memoizedProps === 'string' ? first.memoizedProps : read(first.child);
    return text + (first.type === 'RCTText' ? ' ' : '') + read(first.sibling);
  };
  return normalize(read(fiber.child));
}

function normalize(text: string): string {
  return text
    .replace(/[\u200e\u200f\u2066-\u2069]/g, '')
    .replace(/\s+/g, ' ')
    .trim();
}

Object.assign(handlers, {
  readScreen: () => call('answer', readScreen()),
  /** `index` refers to the controls that were read last. */
  operate: (index: number, text?: string) =>
    actions[index]?.(text ?? { nativeEvent: {}, preventDefault() {}, stopPropagation() {} }),
  back: () => (closeSheet ? closeSheet() : emit('hardwareBackPress')),
});
