/** The WebSocket transport for Node. */
import type { Transport } from './connection/transport.ts';
import { type SocketConstructor, webSocketTransport } from './connection/websocket.ts';
import { ClientError } from './protocol/errors.ts';

export function nodeWebSocket(): Promise<Transport> {
  const { WebSocket } = globalThis as { WebSocket?: SocketConstructor };
  // Without this check, the client would stay offline and report that the server is unavailable.
  if (WebSocket === undefined)
    return Promise.reject(
      new ClientError('FEATURE_DISABLED', 'this Node has no WebSocket: use Node 26 or later'),
    );
  return Promise.resolve(webSocketTransport(WebSocket));
}
