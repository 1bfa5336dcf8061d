/**
 * Loads uWebSockets.js, an optional peer dependency, and declares the part of its API that Parley uses.
 * The declarations are local so that the project compiles without the package.
 */
import { createRequire } from 'node:module';
import { toErrorMessage } from '../../core/errors.ts';

const PACKAGE = 'uWebSockets.js';

/** An opaque native handle that we only ever pass back to the library. */
export type UwsHandle = object;

export interface UwsRequest {
  getHeader(lowerCaseName: string): string;
  forEach(visit: (name: string, value: string) => void): void;
}

export interface UwsResponse {
  writeStatus(status: string): UwsResponse;
  end(): UwsResponse;
  getRemoteAddressAsText(): ArrayBuffer;
  upgrade<State>(
    ...args: [state: State, key: string, protocol: string, extensions: string, context: UwsHandle]
  ): void;
}

export interface UwsWebSocket<State> {
  getUserData(): State;
  getBufferedAmount(): number;
  send(message: Uint8Array | string, isBinary: boolean): number;
  end(code: number, reason: string): void;
  close(): void;
}

interface UwsBehavior<State> {
  maxPayloadLength: number;
  maxBackpressure: number;
  closeOnBackpressureLimit: boolean;
  idleTimeout: number;
  sendPingsAutomatically: boolean;
  upgrade(response: UwsResponse, request: UwsRequest, context: UwsHandle): void;
  open(websocket: UwsWebSocket<State>): void;
  message(websocket: UwsWebSocket<State>, message: ArrayBuffer, isBinary: boolean): void;
  drain(websocket: UwsWebSocket<State>): void;
  close(websocket: UwsWebSocket<State>): void;
}

export interface UwsApp {
  ws<State>(path: string, behavior: UwsBehavior<State>): UwsApp;
  any(pattern: string, handle: (response: UwsResponse) => void): UwsApp;
  listen(host: string, port: number, done: (listening: UwsHandle | false) => void): UwsApp;
  close(): UwsApp;
}

export interface UwsLibrary {
  App(): UwsApp;
  SSLApp(options: { cert_file_name: string; key_file_name: string }): UwsApp;
  us_listen_socket_close(listening: UwsHandle): void;
  us_socket_local_port(listening: UwsHandle): number;
}

/** The library, or the reason it is unavailable. Even if it is installed, the library may not support this platform or Node version. */
export type LoadedUws =
  | { readonly library: UwsLibrary }
  | { readonly library: undefined; readonly isInstalled: boolean; readonly whyNot: string };

/** Resolves the package from the file `from`. Unlike `import`, `require` also searches NODE_PATH. */
export function loadUws(from: string = import.meta.url): LoadedUws {
  const require = createRequire(from);
  let isInstalled = false;
  try {
    const path = require.resolve(PACKAGE);
    isInstalled = true;
    return { library: require(path) as UwsLibrary };
  } catch (error) {
    if (!isInstalled && (error as NodeJS.ErrnoException).code === 'MODULE_NOT_FOUND')
      return { library: undefined, isInstalled, whyNot: `${PACKAGE} is not installed` };
    // The error message spans several lines, and the actual explanation may be on the last one.
    const message = toErrorMessage(error);
    const [, glibc] = /`(GLIBC_[\d.]+)' not found/.exec(message) ?? [];
    const whyNot =
      glibc === undefined
        ? message.replaceAll(/\s+/g, ' ')
        : `${PACKAGE} needs ${glibc}, newer than this system's`;
    return { library: undefined, isInstalled: true, whyNot };
  }
}
