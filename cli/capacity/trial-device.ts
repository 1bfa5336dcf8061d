/**
 * One user in a trial: signs up, connects, sends messages, and sends markers for incoming messages. It does not store
 * anything or retry.
 */
import { randomUUID } from 'node:crypto';
import { BinaryReader } from '@bufbuild/protobuf/wire';
import { WebSocket } from 'ws';
import { ParleyError } from '../../core/errors.ts';
import { delimited } from '../../gateways/wire.ts';
import { codecOf, type Fields } from '../../proto/codec.ts';
import {
  ClientFrameSchema,
  ServerFrameSchema,
  type ClientFrame,
} from '../../proto/gen/parley/client/v1/session_pb.ts';
import type { NodeAddress } from './trial-nodes.ts';

/** `refusal` is '' if the send was committed. */
type Answered = (refusal: string) => void;

export interface Arrival {
  readonly text: string;
  readonly mark: (as: 'delivered' | 'read') => void;
}

const clientFrames = codecOf(ClientFrameSchema);
const serverFrames = codecOf(ServerFrameSchema);
const ANSWER_MS_MAX = 60_000;

export class TrialDevice {
  readonly #address: NodeAddress;
  readonly #arrived: (arrival: Arrival) => void;
  readonly #answers = new Map<number, Answered>();
  readonly #outboxes = new Map<string, { readonly outboxId: string; last: number }>();
  #socket: WebSocket | undefined;
  #token = '';
  #lastId = 0;
  userId = '';

  constructor(address: NodeAddress, arrived: (arrival: Arrival) => void) {
    this.#address = address;
    this.#arrived = arrived;
  }

  async join(username: string): Promise<void> {
    const { tokens } = await this.#post<{ tokens: { userId: string; accessToken: string } }>(
      '/v1/auth/signup',
      { username, password: randomUUID() },
    );
    this.userId = tokens.userId;
    this.#token = tokens.accessToken;
    const socket = new WebSocket(this.#address.webSocketUrl, 'parley.v1.proto', {
      handshakeTimeout: ANSWER_MS_MAX,
      generateMask: (mask) => void mask.fill(0),
    });
    this.#socket = socket;
    socket.on('message', (bytes: Buffer) => this.#read(bytes));
    // The close event that follows an error settles all pending requests.
    socket.on('error', () => undefined);
    socket.on('close', (code) => {
      for (const id of [...this.#answers.keys()]) this.#answer(id, `close code ${code}`);
    });
    const refusal = await new Promise<string>((done) => {
      const id = this.#expect(done);
      socket.once('open', () => this.#write({ id, hello: { token: this.#token } }));
    });
    if (refusal !== '') throw failed(`a connection failed with ${refusal}`);
  }

  /** Returns the id of the group. */
  async found(members: readonly string[]): Promise<string> {
    const group = { requestId: randomUUID(), name: 'trial', members };
    const made = await this.#post<{ conversationId: string }>('/v1/conversations', group);
    return made.conversationId;
  }

  send(to: string, text: string, answered: Answered): void {
    if (this.#socket?.readyState !== WebSocket.OPEN)
      return void setImmediate(answered, 'a closed connection');
    const body = { message: { text: { body: text } } };
    const outbox = this.#numbered(to);
    const id = this.#expect((refusal) => {
      // Reset the outbox, because later sends would otherwise wait forever for the rejected send.
      if (refusal !== '') this.#outboxes.delete(to);
      answered(refusal);
    });
    this.#write({ id, send: { to, ...outbox, clientMessageId: randomUUID(), body } });
  }

  close(): void {
    this.#socket?.terminate();
  }

  #numbered(to: string): { outboxId: string; clientSeq: number; after: number } {
    const outbox = this.#outboxes.get(to) ?? { outboxId: randomUUID(), last: 0 };
    this.#outboxes.set(to, outbox);
    return { outboxId: outbox.outboxId, after: outbox.last, clientSeq: ++outbox.last };
  }

  #expect(answered: Answered): number {
    this.#answers.set(++this.#lastId, answered);
    return this.#lastId;
  }

  #answer(id: number, refusal: string): void {
    const answered = this.#answers.get(id);
    this.#answers.delete(id);
    answered?.(refusal);
  }

  #write(frame: Fields<ClientFrame>): void {
    this.#socket?.send(delimited(clientFrames.encode(frame)));
  }

  #read(bytes: Buffer): void {
    const reader = new BinaryReader(bytes);
    while (reader.pos < reader.len) {
      const one = reader.bytes();
      // Most frames are receipts and commits, for which only the frame type is needed.
      const { id, ready, commit, error, ping, rows } = serverFrames.open(one);
      if (ready !== undefined || commit !== undefined) this.#answer(id, '');
      else if (ping !== undefined) this.#write({ pong: {} });
      else if (error !== undefined) this.#answer(id, serverFrames.decode(one).error?.reason ?? '?');
      else if (rows !== undefined) this.#rows(one);
    }
  }

  #rows(frame: Uint8Array): void {
    for (const { conversationId, epoch, rows } of serverFrames.decode(frame).rows?.items ?? [])
      for (const { sequence, senderUserId, body } of rows) {
        const text = body?.message?.text?.body;
        if (text === undefined || senderUserId === this.userId) continue;
        const marks = [{ conversationId, epoch, sequence }];
        this.#arrived({ text, mark: (as) => this.#write({ receipt: { [as]: marks } }) });
      }
  }

  async #post<T>(path: string, body: object): Promise<T> {
    const signedIn = this.#token === '' ? {} : { authorization: `Bearer ${this.#token}` };
    const response = await fetch(`${this.#address.url}${path}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', ...signedIn },
      body: JSON.stringify(body),
      signal: AbortSignal.timeout(ANSWER_MS_MAX),
    }).catch((cause: unknown) => {
      throw failed(`${path} did not respond (${String(cause)})`);
    });
    if (!response.ok) throw failed(`${path} returned ${await response.text()}`);
    return (await response.json()) as T;
  }
}

export function failed(why: string): ParleyError {
  return new ParleyError('BACKEND_UNAVAILABLE', `the measurement failed: ${why}`);
}
