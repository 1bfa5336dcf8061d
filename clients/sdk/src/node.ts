/** The WebSocket transport for Node. */
import type { Transport } from './connection/transport.ts';
import { type SocketConstructor, webSocketTransport } from './connection/websocket.ts';

export function nodeWebSocket(): Promise<Transport> {
  const { WebSocket } = globalThis as unknown as { WebSocket: SocketConstructor };
  return Promise.resolve(webSocketTransport(WebSocket));
}
