/** Creates every transport for one server. */
import type { ClientTransport } from './transport.ts';
import { createConnectRpc, createGrpc, createGrpcWeb } from './generated.ts';
import { createLongPoll } from './long-poll.ts';
import { createRest } from './rest.ts';
import { createWebSocket } from './websocket.ts';

export function createTransports(url: string, webSocketUrl: string): readonly ClientTransport[] {
  const edge = new URL('/v1/ws', url.replace(/^http/, 'ws')).href;
  return [
    createWebSocket(webSocketUrl, 'json'),
    createWebSocket(edge, 'proto'),
    createLongPoll(url),
    createConnectRpc(url),
    createGrpcWeb(url),
    createGrpc(url),
    createRest(url),
  ];
}
