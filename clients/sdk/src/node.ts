/** Provides a WebSocket for Node: the built-in one (Node 22 and later), or otherwise the one from the `ws` package. */
import { ClientError } from './protocol/errors.ts';
import type { Transport } from './connection/transport.ts';
import { type SocketConstructor, webSocketTransport } from './connection/websocket.ts';

/** The name is in a variable so that browser bundlers ignore the package. */
const PACKAGE: string = 'ws';
const MISSING = 'ERR_MODULE_NOT_FOUND';

export async function nodeWebSocket(): Promise<Transport> {
  const own = (globalThis as { WebSocket?: SocketConstructor }).WebSocket;
  if (own !== undefined) return webSocketTransport(own);
  const { WebSocket } = await importWs();
  return webSocketTransport(WebSocket);
}

async function importWs(): Promise<{ readonly WebSocket: SocketConstructor }> {
  try {
    return (await import(PACKAGE)) as { WebSocket: SocketConstructor };
  } catch (cause) {
    const isMissing = cause instanceof Error && 'code' in cause && cause.code === MISSING;
    if (!isMissing) throw cause;
    const text =
      'this Node version has no built-in WebSocket: run `npm install ws`, or use Node 22 or newer';
    throw new ClientError('FEATURE_DISABLED', text, { cause });
  }
}
