/** A WebSocket connection that uses the `parley.v1.json` subprotocol. */
import { WebSocket } from 'k6/websockets';
import { HELLO_ID, type Connector, type ServerFrame } from './transport.ts';

const PROTOCOL = 'parley.v1.json';
// k6 does not define WebSocket.OPEN, although its type declarations do.
const OPEN = 1;

export function createWebSocketConnector(url: string): Connector {
  return (token, onFrame) => {
    // k6 accepts a list of subprotocols, but its type declarations do not allow it.
    const socket = new WebSocket(url, [PROTOCOL] as unknown as null);
    const send = (frame: object): void => {
      if (socket.readyState === OPEN) socket.send(JSON.stringify(frame));
    };
    socket.onopen = () => send({ id: HELLO_ID, hello: { token, push: 'full' } });
    socket.onmessage = (event) => {
      if (typeof event?.data !== 'string') return;
      const frames = JSON.parse(event.data) as ServerFrame | readonly ServerFrame[];
      for (const frame of Array.isArray(frames) ? (frames as readonly ServerFrame[]) : [frames])
        onFrame(frame as ServerFrame);
    };
    return {
      send,
      close: () => {
        send({ bye: {} });
        socket.close();
      },
    };
  };
}
