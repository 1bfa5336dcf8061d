/** A node loads this file in place of uWebSockets.js. It presents the relays' sockets as the library would its own. */
import { readdirSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import type {
  UwsApp,
  UwsHandle,
  UwsResponse,
  UwsWebSocket,
} from '../../../../gateways/websocket/uws-library.ts';
import { readInPlace } from '../../../load/socket-buffers.ts';
import { createRecordReader, FOLDER_VARIABLE, RECORD, RecordWriter } from './link.ts';

const ADDRESS = new TextEncoder().encode('127.0.0.1').buffer;
const TRY_AGAIN_LATER = '1013';

type Behavior = Parameters<UwsApp['ws']>[1];

class RelayedSocket implements UwsWebSocket<unknown> {
  readonly #link: Link;
  readonly #id: number;
  readonly #state: unknown;

  constructor(link: Link, id: number, state: unknown) {
    this.#link = link;
    this.#id = id;
    this.#state = state;
  }

  getUserData(): unknown {
    return this.#state;
  }

  /** The relay closes a socket whose client does not read. */
  getBufferedAmount(): number {
    return 0;
  }

  send(message: Uint8Array | string, isBinary: boolean): number {
    this.#link.writer.write(this.#id, isBinary ? RECORD.binary : RECORD.text, message);
    return 1;
  }

  end(code: number): void {
    this.#link.close(this.#id, String(code));
  }

  close(): void {
    this.#link.close(this.#id, '');
  }
}

class Link {
  readonly writer: RecordWriter;
  readonly #stream: Socket;
  readonly #behavior: Behavior;
  readonly #sockets = new Map<number, RelayedSocket>();

  constructor(path: string, behavior: Behavior) {
    this.#behavior = behavior;
    const read = createRecordReader((id, type, payload) => this.#onRecord(id, type, payload));
    this.#stream = connect({ path, onread: readInPlace(read) });
    this.writer = new RecordWriter(this.#stream);
    this.#stream.on('error', (error) => {
      if (error instanceof RangeError) throw error;
    });
    this.#stream.on('close', () => {
      for (const id of this.#sockets.keys()) this.#forget(id);
    });
  }

  close(id: number, code: string): void {
    this.writer.write(id, RECORD.close, code);
    this.#forget(id);
  }

  end(): void {
    this.writer.flush();
    this.#stream.end();
  }

  #forget(id: number): void {
    const socket = this.#sockets.get(id);
    this.#sockets.delete(id);
    if (socket !== undefined) this.#behavior.close(socket);
  }

  #onRecord(id: number, type: number, payload: Buffer): void {
    if (type === RECORD.open) return this.#open(id, payload.toString());
    if (type === RECORD.close) return this.#forget(id);
    const socket = this.#sockets.get(id);
    // The gateway passes the message to `Buffer.from`, which accepts a buffer too.
    const message = payload as unknown as ArrayBuffer;
    if (socket !== undefined) this.#behavior.message(socket, message, type === RECORD.binary);
  }

  #open(id: number, protocol: string): void {
    const response: UwsResponse = {
      writeStatus: () => response,
      end: () => {
        this.close(id, TRY_AGAIN_LATER);
        return response;
      },
      getRemoteAddressAsText: () => ADDRESS,
      upgrade: (...[state]) => {
        const socket = new RelayedSocket(this, id, state);
        this.#sockets.set(id, socket);
        this.#behavior.open(socket);
      },
    };
    const getHeader = (name: string): string => (name === 'sec-websocket-protocol' ? protocol : '');
    this.#behavior.upgrade(
      response,
      { getUrl: () => '/v1/ws', getHeader, forEach: () => undefined },
      {},
    );
  }
}

class RelayedApp implements UwsApp {
  #behavior: Behavior | undefined;
  #links: readonly Link[] = [];

  ws(_path: string, behavior: Behavior): UwsApp {
    this.#behavior = behavior;
    return this;
  }

  /** The relays hold the files. */
  filter(): UwsApp {
    return this;
  }

  any(): UwsApp {
    return this;
  }

  listen(_host: string, port: number, done: (listening: UwsHandle) => void): UwsApp {
    const folder = process.env[FOLDER_VARIABLE] ?? '';
    this.#links = readdirSync(folder)
      .filter((name) => name.endsWith('.sock'))
      .map((name) => new Link(join(folder, name), this.#behavior as Behavior));
    // The gateway pauses its loop with this function. The library would have written its frames by then.
    Atomics.wait = new Proxy(Atomics.wait, {
      apply: (wait, self, args): unknown => {
        for (const { writer } of this.#links) writer.flush();
        return Reflect.apply(wait, self, args);
      },
    });
    done({ port });
    return this;
  }

  close(): UwsApp {
    for (const link of this.#links) link.end();
    return this;
  }
}

const createApp = (): UwsApp => new RelayedApp();
const getPort = (listening: UwsHandle): number => (listening as { port: number }).port;
const keepListening = (): void => undefined;

export {
  createApp as App,
  createApp as SSLApp,
  getPort as us_socket_local_port,
  keepListening as us_listen_socket_close,
};
