/** Test helper: a live protocol client. It uses a real WebSocket unless it is given another transport. */
import { randomUUID } from 'node:crypto';
import { WebSocket, type RawData } from 'ws';
import { getCodec, type Plain, type Sparse } from '../../proto/codec.ts';
import {
  ClientFrameSchema,
  ServerFrameSchema,
  type ClientFrame,
  type ServerFrame,
} from '../../proto/gen/parley/client/v1/session_pb.ts';
import { getMethod } from '../../api/codecs/methods.ts';
import { addLengthPrefix, type Format } from '../live/wire.ts';
import type { ClientSocket } from './request-socket.ts';

const up = getCodec(ClientFrameSchema);
const down = getCodec(ServerFrameSchema);

export type ReceivedFrame = Plain<ServerFrame>;
export type OutgoingFrame = Exclude<Sparse<ClientFrame>, Uint8Array>;

export interface CloseInfo {
  readonly code: number;
  readonly reason: string;
}

interface FrameWaiter {
  readonly wanted: (frame: ReceivedFrame) => boolean;
  readonly found: (frame: ReceivedFrame) => void;
}

export interface TestClientOptions {
  readonly url: string;
  readonly format: Format;
  readonly headers?: Readonly<Record<string, string | string[]>>;
  readonly protocols?: readonly string[];
  /** Defaults to a WebSocket to the URL. */
  readonly socket?: ClientSocket | undefined;
}

export class TestClient {
  readonly frames: ReceivedFrame[] = [];
  readonly messageSizes: number[] = [];
  readonly socket: ClientSocket;
  readonly ended: Promise<CloseInfo>;
  readonly outboxId: string = randomUUID();
  readonly #format: Format;
  readonly #waits: FrameWaiter[] = [];
  #lastId = 0;
  #clientSeq = 0;

  constructor(options: TestClientOptions) {
    this.#format = options.format;
    const protocols = options.protocols ?? [`parley.v1.${options.format}`];
    this.socket =
      options.socket ??
      new WebSocket(options.url, [...protocols], { headers: { ...options.headers } });
    this.socket.on('message', (data: RawData, isBinary: boolean) =>
      this.#received(data as Buffer, isBinary),
    );
    this.ended = new Promise((resolve) => {
      this.socket.on('close', (code: number, reason: Buffer) =>
        resolve({ code, reason: reason.toString() }),
      );
      this.socket.on('error', () => undefined);
    });
  }

  async waitForOpen(): Promise<this> {
    if (this.socket.readyState === WebSocket.OPEN) return this;
    await new Promise<void>((resolve) => {
      this.socket.once('open', () => resolve());
      this.socket.once('close', () => resolve());
    });
    return this;
  }

  /** Connects, sends a hello and waits until caught up. */
  async hello(token: string, hello: Record<string, unknown> = {}): Promise<ReceivedFrame> {
    await this.waitForOpen();
    const ready = await this.request({ hello: { token, ...hello } });
    if (ready.ready !== undefined) await this.waitFor((frame) => frame.caughtUp !== undefined);
    return ready;
  }

  /** Sends a frame with a unique ID and waits for its reply. */
  request(frame: OutgoingFrame): Promise<ReceivedFrame> {
    const id = ++this.#lastId;
    const reply = this.waitFor((answer) => answer.id === id);
    this.sendFrame({ ...frame, id });
    return reply;
  }

  /** Sends a text message through the outbox, pipelined after the previous one. */
  sendText(to: string, body: string): Promise<ReceivedFrame> {
    const after = this.#clientSeq;
    const clientSeq = ++this.#clientSeq;
    return this.request({
      send: {
        to,
        outboxId: this.outboxId,
        clientSeq,
        after,
        clientMessageId: randomUUID(),
        body: { message: { text: { body } } },
      },
    });
  }

  call(method: string, request: object): Promise<ReceivedFrame> {
    if (this.#format === 'json')
      return this.request({ call: { method, request: request as Uint8Array } });
    const bytes = getMethod(method as 'Messages.List').input.encode(request as Uint8Array);
    return this.request({ call: { method, request: bytes } });
  }

  sendFrame(frame: OutgoingFrame): void {
    if (this.#format === 'proto') this.sendRaw(addLengthPrefix(up.encode(frame)));
    else this.sendRaw(JSON.stringify(up.toJson(frame)));
  }

  sendRaw(data: Buffer | string): void {
    this.socket.send(data);
  }

  /** Resolves with the first matching frame, waiting for it if it has not arrived yet. */
  waitFor(wanted: (frame: ReceivedFrame) => boolean): Promise<ReceivedFrame> {
    const known = this.frames.find(wanted);
    if (known !== undefined) return Promise.resolve(known);
    return new Promise((found) => this.#waits.push({ wanted, found }));
  }

  /** Returns all pushed rows of a conversation, in arrival order. */
  rows(conversationId: string): readonly { sequence: number; body: string | undefined }[] {
    return this.frames.flatMap((frame) =>
      (frame.rows?.items ?? [])
        .filter((item) => item.conversationId === conversationId)
        .flatMap((item) =>
          item.rows.map((row) => ({
            sequence: row.sequence,
            body: row.body?.message?.text?.body,
          })),
        ),
    );
  }

  /** Waits until a row with this sequence number has been pushed. */
  waitForRow(conversationId: string, sequence: number): Promise<ReceivedFrame> {
    return this.waitFor(
      (frame) =>
        frame.rows?.items.some(
          (item) =>
            item.conversationId === conversationId &&
            item.rows.some((row) => row.sequence === sequence),
        ) ?? false,
    );
  }

  close(): void {
    this.socket.terminate();
  }

  #received(data: Buffer, isBinary: boolean): void {
    this.messageSizes.push(data.length);
    for (const frame of isBinary ? decodeProtoFrames(data) : parseJsonFrames(data)) {
      this.frames.push(frame);
      if (frame.ping !== undefined) this.sendFrame({ pong: {} });
      for (const wait of this.#waits.slice()) {
        if (!wait.wanted(frame)) continue;
        this.#waits.splice(this.#waits.indexOf(wait), 1);
        wait.found(frame);
      }
    }
  }
}

function parseJsonFrames(data: Buffer): ReceivedFrame[] {
  const value: unknown = JSON.parse(data.toString());
  return (Array.isArray(value) ? value : [value]).map((frame) => parseJsonFrame(frame as object));
}

/**
 * In JSON, a call's result is the method's response object itself. This function moves it to the field that would hold
 * its encoded bytes.
 */
function parseJsonFrame(frame: object): ReceivedFrame {
  if (!('result' in frame)) return down.fromJson(frame);
  const { result, ...rest } = frame;
  return { ...down.fromJson(rest), result: { response: result } } as unknown as ReceivedFrame;
}

function decodeProtoFrames(data: Buffer): ReceivedFrame[] {
  const frames: ReceivedFrame[] = [];
  for (let at = 0; at < data.length;) {
    let length = 0;
    for (let shift = 0; ; shift += 7) {
      const byte = data[at++] ?? 0;
      length |= (byte & 127) << shift;
      if (byte < 128) break;
    }
    frames.push(down.decode(data.subarray(at, at + length)));
    at += length;
  }
  return frames;
}
