/**
 * Holds WebSockets with uWebSockets.js, and passes their messages to the gateway threads that connect to it.
 * Arguments: its Unix socket, its port, and optionally a certificate and key.
 */
import { createRequire } from 'node:module';
import { createServer } from 'node:net';
import type {
  UwsHandle,
  UwsLibrary,
  UwsWebSocket,
} from '../../../../gateways/websocket/uws-library.ts';
import { createRecordReader, RECORD, RecordWriter } from './link.ts';

const MESSAGE_BYTES_MAX = 1024 * 1024;
const UNSENT_BYTES_MAX = 4 * MESSAGE_BYTES_MAX;
const IDLE_SECONDS = 120;

interface Link {
  readonly writer: RecordWriter;
  readonly sockets: Map<number, UwsWebSocket<State>>;
}

interface State {
  readonly id: number;
  readonly link: Link;
  readonly protocol: string;
}

const [path = '', port, certificate, key = ''] = process.argv.slice(2);
const uws = createRequire(import.meta.url)('uWebSockets.js') as UwsLibrary;
const app =
  certificate === undefined
    ? uws.App()
    : uws.SSLApp({ cert_file_name: certificate, key_file_name: key });
const links: Link[] = [];
let listening: UwsHandle | undefined;
let lastId = 0;

app.ws<State>('/v1/ws', {
  maxPayloadLength: MESSAGE_BYTES_MAX,
  maxBackpressure: UNSENT_BYTES_MAX,
  closeOnBackpressureLimit: true,
  idleTimeout: IDLE_SECONDS,
  sendPingsAutomatically: false,
  upgrade: (response, request, context) => {
    const id = ++lastId;
    const link = links[id % links.length];
    // A node's listen backlog is bounded too. Without this bound, every hello would outlast its client's patience.
    if (link === undefined || link.writer.isBlocked)
      return void response.writeStatus('503 Service Unavailable').end();
    const protocol = request.getHeader('sec-websocket-protocol');
    const nonce = request.getHeader('sec-websocket-key');
    response.upgrade<State>({ id, link, protocol }, nonce, protocol, '', context);
  },
  open: (socket) => {
    const { id, link, protocol } = socket.getUserData();
    link.sockets.set(id, socket);
    link.writer.write(id, RECORD.open, protocol);
  },
  message: (socket, message, isBinary) => {
    const { id, link } = socket.getUserData();
    link.writer.write(id, isBinary ? RECORD.binary : RECORD.text, new Uint8Array(message));
  },
  drain: () => undefined,
  close: (socket) => {
    const { id, link } = socket.getUserData();
    link.sockets.delete(id);
    link.writer.write(id, RECORD.close, '');
  },
});

/** As with a node's own port, connections are refused while no gateway is running. */
function updateListener(): void {
  if (links.length > 0 && listening === undefined)
    app.listen('127.0.0.1', Number(port), (handle) => {
      if (handle === false) throw new TypeError(`port ${port} is in use: run the benchmark again`);
      listening = handle;
    });
  else if (links.length === 0 && listening !== undefined) {
    uws.us_listen_socket_close(listening);
    listening = undefined;
  }
}

createServer((stream) => {
  const link: Link = { writer: new RecordWriter(stream), sockets: new Map() };
  links.push(link);
  updateListener();
  const read = createRecordReader((id, type, payload) => {
    const socket = link.sockets.get(id);
    if (type !== RECORD.close) socket?.send(payload, type === RECORD.binary);
    else if (payload.length === 0) socket?.close();
    else socket?.end(Number(payload.toString()), '');
  });
  stream.on('data', read);
  stream.on('error', (error) => {
    // Other errors mean that the node has exited.
    if (error instanceof RangeError) throw error;
  });
  stream.on('close', () => {
    links.splice(links.indexOf(link), 1);
    updateListener();
    for (const socket of link.sockets.values()) socket.close();
  });
}).listen(path, () => process.send?.('ready'));
process.on('disconnect', () => process.kill(process.pid, 'SIGKILL'));
