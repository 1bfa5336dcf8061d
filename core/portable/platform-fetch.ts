/**
 * Keeps Node's `fetch` and `WebSocket` on HTTP/1.1. Over TLS they prefer HTTP/2, where a timeout cancels only its own
 * stream, so all later requests would join a connection whose host has vanished. Browsers detect that by themselves.
 */

/** A program's own dispatcher needs no other method. */
interface Dispatcher {
  dispatch(options: object, handler: unknown): boolean;
}

/** undici documents this key. Its dispatcher follows NODE_USE_ENV_PROXY and the program's `setGlobalDispatcher`. */
const GLOBAL_DISPATCHER = Symbol.for('undici.globalDispatcher.2');

/** Returns the option that selects HTTP/1.1, or undefined outside Node. */
export function getHttp1Option(): { readonly dispatcher: object } | undefined {
  // Node creates its dispatcher on the first access to `Response`.
  if (typeof Response === 'undefined') return undefined;
  const shared = Reflect.get(globalThis, GLOBAL_DISPATCHER) as Dispatcher | undefined;
  if (shared === undefined) return undefined;
  const dispatch: Dispatcher['dispatch'] = (options, handler) =>
    shared.dispatch({ ...options, allowH2: false }, handler);
  // undici also reads properties of the dispatcher, such as `isMockActive`.
  const get = (target: Dispatcher, key: string | symbol): unknown =>
    key === 'dispatch' ? dispatch : Reflect.get(target, key);
  return { dispatcher: new Proxy(shared, { get }) };
}

export const platformFetch: typeof fetch = (input, init) =>
  fetch(input, { ...init, ...getHttp1Option() } as RequestInit);
