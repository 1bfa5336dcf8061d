/** `parley.v1.json` over WebSocket: each message is a frame or an array of frames. */
import { getHttp1Option } from '../../../../core/portable/platform-fetch.ts';
import type { ClientFrame, ServerFrame } from '../protocol/contract.ts';
import { takeBatch } from './frame-batch.ts';
import { fetchGateways } from './gateways.ts';
import type { Transport, TransportConnection, TransportEvents } from './transport.ts';

/** The subset of the WebSocket API that the SDK uses. The browser, Node and `ws` implementations all satisfy it. */
export interface SocketLike {
  readonly readyState?: number;
  onopen: ((event: never) => void) | null;
  onmessage: ((event: never) => void) | null;
  onclose: ((event: never) => void) | null;
  onerror: ((event: never) => void) | null;
  send(data: string): void;
  close(code?: number, reason?: string): void;
}

export type SocketConstructor = new (url: string, protocols: string[]) => SocketLike;

interface NodeGlobals {
  readonly process?: { getBuiltinModule?(name: 'http'): { readonly WebSocket?: unknown } };
}

const SUBPROTOCOL = 'parley.v1.json';
const CLOSING = 2;

/** `socket` defaults to the platform's WebSocket. On Node < 22, the `ws` implementation is passed instead (see node.ts). */
export function webSocketTransport(socket?: SocketConstructor): Transport {
  return {
    name: 'websocket',
    open(url, events) {
      const make = socket ?? (globalThis as { WebSocket?: SocketConstructor }).WebSocket;
      if (make === undefined)
        return createFailedConnection(events, 'no WebSocket on this platform');
      try {
        return new WebSocketConnection(openSocket(make, toWebSocketUrl(url)), events);
      } catch (error) {
        return createFailedConnection(events, String(error));
      }
    },
    gateways: fetchGateways,
  };
}

/** Only Node's own WebSocket takes options in place of the protocols. */
function openSocket(make: SocketConstructor, url: string): SocketLike {
  const protocols = [SUBPROTOCOL];
  const option = getHttp1Option();
  // Outside Node, `getBuiltinModule` can be a polyfill that throws or returns undefined.
  const http = option && (globalThis as NodeGlobals).process?.getBuiltinModule?.('http');
  return new make(url, make === http?.WebSocket ? ({ protocols, ...option } as never) : protocols);
}

/** Converts `https://host` to `wss://host/v1/ws`. A ws: URL is returned unchanged. */
function toWebSocketUrl(url: string): string {
  if (/^wss?:/.test(url)) return url;
  return `${url.replace(/^http/, 'ws').replace(/\/$/, '')}/v1/ws`;
}

class WebSocketConnection implements TransportConnection {
  readonly #socket: SocketLike;
  #isOpen = false;
  #isDone = false;

  constructor(socket: SocketLike, events: TransportEvents) {
    this.#socket = socket;
    socket.onopen = () => {
      if (this.#isDone) return;
      this.#isOpen = true;
      events.opened();
    };
    socket.onmessage = (event: { data: unknown }) => {
      if (this.#isDone) return;
      const frames = parseFrames(event.data);
      if (frames !== undefined) events.frames(frames);
      else this.#end(events, 1007, 'invalid frame');
    };
    socket.onclose = (event: { code?: number; reason?: string }) => {
      if (this.#isDone) return;
      this.#isDone = true;
      events.closed(event.code ?? 1006, event.reason ?? '');
    };
    // An error is always followed by a close event, which has the details.
    socket.onerror = () => undefined;
  }

  send(frames: readonly ClientFrame[]): void {
    if (!this.#isOpen || this.#isDone) return;
    // The close event arrives later than this state. Until then, a browser discards each message and logs an error.
    if ((this.#socket.readyState ?? 0) >= CLOSING) return;
    const waiting = [...frames];
    while (waiting.length > 0) {
      const batch = takeBatch(waiting);
      this.#socket.send(batch.length === 1 ? String(batch[0]) : `[${batch.join(',')}]`);
    }
  }

  close(code: number, reason: string): void {
    this.#isDone = true;
    // Browsers only allow close codes 1000 and 3000-4999. The reason for closing has already been sent in `bye`.
    this.#socket.close(code === 1000 || code >= 3000 ? code : 1000, reason);
  }

  #end(events: TransportEvents, code: number, reason: string): void {
    this.close(1000, reason);
    events.closed(code, reason);
  }
}

function parseFrames(data: unknown): readonly ServerFrame[] | undefined {
  if (typeof data !== 'string') return undefined;
  try {
    const value: unknown = JSON.parse(data);
    const frames = Array.isArray(value) ? value : [value];
    return frames.every((frame) => typeof frame === 'object' && frame !== null)
      ? (frames as ServerFrame[])
      : undefined;
  } catch {
    return undefined;
  }
}

function createFailedConnection(events: TransportEvents, reason: string): TransportConnection {
  let isDone = false;
  queueMicrotask(() => {
    if (!isDone) events.closed(1006, reason);
  });
  return {
    send: () => undefined,
    close: () => {
      isDone = true;
    },
  };
}
