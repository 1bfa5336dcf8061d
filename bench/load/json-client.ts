/** A live connection in the JSON format, which records its pushes and counts the bytes that it receives. */
import { once } from 'node:events';
import { WebSocket } from 'ws';
import { getCodec, type Plain } from '../../proto/codec.ts';
import {
  ServerFrameSchema,
  type ServerFrame,
} from '../../proto/gen/parley/client/v1/session_pb.ts';

type Frame = Plain<ServerFrame>;

export class JsonClient {
  readonly pushes: Frame[] = [];
  receivedBytes = 0;
  /** Replace it to handle pushes instead of recording them. */
  onPush = (frame: Frame): void => void this.pushes.push(frame);
  readonly #socket: WebSocket;
  readonly #replies = new Map<number, (reply?: Frame) => void>();
  #lastId = 0;

  constructor(url: string) {
    this.#socket = new WebSocket(url, 'parley.v1.json');
    this.#socket.on('message', (data: Buffer) => this.#onMessage(data));
    this.#socket.on('close', () => this.#replies.forEach((resolve) => resolve()));
  }

  async open(hello: object): Promise<this> {
    await once(this.#socket, 'open');
    const reply = await this.request({ hello });
    if (reply?.ready === undefined) throw new TypeError(`hello failed: ${reply?.error?.reason}`);
    return this;
  }

  /** Returns undefined if the connection has closed. */
  async request(frame: object): Promise<Frame | undefined> {
    if (this.#socket.readyState !== WebSocket.OPEN) return undefined;
    const id = ++this.#lastId;
    this.#socket.send(JSON.stringify({ ...frame, id }));
    return new Promise((resolve) => this.#replies.set(id, resolve));
  }

  close(): void {
    this.#socket.terminate();
  }

  #onMessage(data: Buffer): void {
    this.receivedBytes += data.length;
    const parsed: unknown = JSON.parse(data.toString());
    for (const json of [parsed].flat()) {
      const frame = getCodec(ServerFrameSchema).fromJson(json);
      if (frame.ping !== undefined) this.#socket.send('{"pong":{}}');
      if (frame.id === 0) this.onPush(frame);
      this.#replies.get(frame.id)?.(frame);
      this.#replies.delete(frame.id);
    }
  }
}
