/**
 * A simulated user in a trial. Signs up, connects, sends messages, and sends markers for incoming messages. It does not
 * store anything or retry.
 */
import { randomUUID } from 'node:crypto';
import { BinaryReader } from '@bufbuild/protobuf/wire';
import { WebSocket } from 'ws';
import { ParleyError } from '../../core/errors.ts';
import { addLengthPrefix } from '../../gateways/live/wire.ts';
import { getCodec, type Fields } from '../../proto/codec.ts';
import {
  ClientFrameSchema,
  ServerFrameSchema,
  type ClientFrame,
} from '../../proto/gen/parley/client/v1/session_pb.ts';
import type { NodeAddress } from './trial-nodes.ts';

/** `refusal` is '' if the send was committed. */
type SendCallback = (rejection: string) => void;

export interface ReceivedMessage {
  readonly text: string;
  readonly sendMarker: (as: 'delivered' | 'read') => void;
}

interface SignedIn {
  readonly tokens: Readonly<Record<'userId' | 'deviceId' | 'accessToken' | 'refreshToken', string>>;
}

const clientFrames = getCodec(ClientFrameSchema);
const serverFrames = getCodec(ServerFrameSchema);
const ANSWER_MS_MAX = 60_000;
/** The pending request that a `caughtUp` frame completes. Real request IDs are positive. */
const CAUGHT_UP = -1;

export class TrialDevice {
  readonly #address: NodeAddress;
  readonly #onMessage: (arrival: ReceivedMessage) => void;
  readonly #pending = new Map<number, SendCallback>();
  readonly #outboxes = new Map<string, { readonly outboxId: string; last: number }>();
  #socket: WebSocket | undefined;
  #token = '';
  #refreshToken = '';
  #syncToken = '';
  #deviceId = '';
  #lastId = 0;
  userId = '';

  constructor(address: NodeAddress, arrived: (arrival: ReceivedMessage) => void) {
    this.#address = address;
    this.#onMessage = arrived;
  }

  signUp(username: string): Promise<void> {
    return this.#fetchTokens('/v1/auth/signup', { username, password: randomUUID() });
  }

  async signUpAndConnect(username: string): Promise<void> {
    await this.signUp(username);
    await this.#connect();
  }

  async registerPush(subscription: string): Promise<void> {
    const push = { provider: 'webpush', token: subscription };
    await this.#request(`/v1/devices/${this.#deviceId}`, { push }, 'PATCH');
  }

  /** Renews the access token and presents it on the open connection. */
  async refresh(): Promise<void> {
    await this.#fetchTokens('/v1/auth/refresh', { refreshToken: this.#refreshToken });
    this.#write({ auth: { token: this.#token } });
  }

  /** Replaces the connection and waits until it has caught up. The first call also fetches a sync token. */
  async reconnect(): Promise<void> {
    this.#syncToken ||= (await this.#request<{ syncToken: string }>('/v1/conversations')).syncToken;
    this.#socket?.removeAllListeners('close').removeAllListeners('message').terminate();
    const caughtUp = new Promise<string>((done) => this.#pending.set(CAUGHT_UP, done));
    const deadline = setTimeout(() => this.close(), ANSWER_MS_MAX).unref();
    await this.#connect();
    const rejection = await caughtUp;
    clearTimeout(deadline);
    if (rejection !== '') throw trialError(`a reconnect failed with ${rejection}`);
  }

  async #fetchTokens(path: string, body: object): Promise<void> {
    const { tokens } = await this.#request<SignedIn>(path, body);
    this.userId = tokens.userId;
    this.#deviceId = tokens.deviceId;
    this.#token = tokens.accessToken;
    this.#refreshToken = tokens.refreshToken;
  }

  async #connect(): Promise<void> {
    const resume = this.#syncToken === '' ? {} : { resume: { syncToken: this.#syncToken } };
    const socket = new WebSocket(this.#address.webSocketUrl, 'parley.v1.proto', {
      handshakeTimeout: ANSWER_MS_MAX,
      generateMask: (mask) => void mask.fill(0),
    });
    this.#socket = socket;
    socket.on('message', (bytes: Buffer) => this.#read(bytes));
    // An error is always followed by a close event, which settles all pending requests.
    socket.on('error', () => undefined);
    socket.on('close', (code) => {
      for (const id of [...this.#pending.keys()]) this.#completePending(id, `close code ${code}`);
    });
    const rejection = await new Promise<string>((done) => {
      const id = this.#addPending(done);
      socket.once('open', () => this.#write({ id, hello: { token: this.#token, ...resume } }));
    });
    if (rejection !== '') throw trialError(`a connection failed with ${rejection}`);
  }

  /** Returns the id of the group. */
  async createGroup(members: readonly string[]): Promise<string> {
    const group = { requestId: randomUUID(), name: 'trial', members };
    const made = await this.#request<{ conversationId: string }>('/v1/conversations', group);
    return made.conversationId;
  }

  send(to: string, text: string, answered: SendCallback): void {
    if (this.#socket?.readyState !== WebSocket.OPEN)
      return void setImmediate(answered, 'a closed connection');
    const body = { message: { text: { body: text } } };
    const outbox = this.#nextOutboxFields(to);
    const id = this.#addPending((rejection) => {
      // Reset the outbox, because later sends would otherwise wait forever for the rejected send.
      if (rejection !== '') this.#outboxes.delete(to);
      answered(rejection);
    });
    this.#write({ id, send: { to, ...outbox, clientMessageId: randomUUID(), body } });
  }

  close(): void {
    this.#socket?.terminate();
  }

  #nextOutboxFields(to: string): { outboxId: string; clientSeq: number; after: number } {
    const outbox = this.#outboxes.get(to) ?? { outboxId: randomUUID(), last: 0 };
    this.#outboxes.set(to, outbox);
    return { outboxId: outbox.outboxId, after: outbox.last, clientSeq: ++outbox.last };
  }

  #addPending(answered: SendCallback): number {
    this.#pending.set(++this.#lastId, answered);
    return this.#lastId;
  }

  #completePending(id: number, rejection: string): void {
    const answered = this.#pending.get(id);
    this.#pending.delete(id);
    answered?.(rejection);
  }

  #write(frame: Fields<ClientFrame>): void {
    this.#socket?.send(addLengthPrefix(clientFrames.encode(frame)));
  }

  #read(bytes: Buffer): void {
    const reader = new BinaryReader(bytes);
    while (reader.pos < reader.len) {
      const one = reader.bytes();
      // Most frames are receipts and commits, and for those we only need the frame type.
      const { id, ready, commit, error, ping, rows, caughtUp } = serverFrames.open(one);
      if (ready !== undefined || commit !== undefined) this.#completePending(id, '');
      else if (caughtUp !== undefined) this.#completePending(CAUGHT_UP, '');
      else if (ping !== undefined) this.#write({ pong: {} });
      else if (error !== undefined)
        this.#completePending(id, serverFrames.decode(one).error?.reason ?? '?');
      else if (rows !== undefined) this.#handleRows(one);
    }
  }

  #handleRows(frame: Uint8Array): void {
    for (const { conversationId, epoch, rows } of serverFrames.decode(frame).rows?.items ?? [])
      for (const { sequence, senderUserId, body } of rows) {
        const text = body?.message?.text?.body;
        if (text === undefined || senderUserId === this.userId) continue;
        const marks = [{ conversationId, epoch, sequence }];
        this.#onMessage({ text, sendMarker: (as) => this.#write({ receipt: { [as]: marks } }) });
      }
  }

  async #request<T>(path: string, body?: object, method = 'POST'): Promise<T> {
    const signedIn = this.#token === '' ? {} : { authorization: `Bearer ${this.#token}` };
    const response = await fetch(`${this.#address.url}${path}`, {
      headers: { 'content-type': 'application/json', ...signedIn },
      ...(body && { method, body: JSON.stringify(body) }),
      signal: AbortSignal.timeout(ANSWER_MS_MAX),
    }).catch((cause: unknown) => {
      throw trialError(`${path} did not respond (${String(cause)})`);
    });
    if (!response.ok) throw trialError(`${path} returned ${await response.text()}`);
    return (await response.json()) as T;
  }
}

export function trialError(why: string): ParleyError {
  return new ParleyError('BACKEND_UNAVAILABLE', `the measurement failed: ${why}`);
}
