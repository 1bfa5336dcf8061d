/**
 * One user's device on Centrifugo, using its JSON protocol. Each conversation is a channel, to which the token
 * subscribes the device. A receipt goes to the sender's own channel, so that it does not fan out in a group.
 */
import { createHmac } from 'node:crypto';
import { openSocket, type RawSocket } from '../../load/raw-socket.ts';
import type { LoadDevice } from './device.ts';
import type { DeviceSetup } from './workload.ts';

const TOKEN_LIFE_SECONDS = 86_400;

interface Reply {
  readonly id?: number;
  readonly error?: { readonly message: string };
  readonly push?: {
    readonly channel: string;
    readonly pub?: {
      readonly data: { readonly text?: string };
      readonly info: { readonly user: string };
    };
  };
}

export class CentrifugoDevice implements LoadDevice {
  isLive = false;
  readonly #setup: DeviceSetup;
  readonly #key: string;
  readonly #pending = new Map<number, (reply: Reply) => void>();
  #socket: RawSocket | undefined;
  #connected: Promise<void> | undefined;
  #lastId = 0;

  constructor(setup: DeviceSetup, key: string) {
    this.#setup = setup;
    this.#key = key;
  }

  get hasRequests(): boolean {
    return this.#pending.size > 0;
  }

  connect(): Promise<void> {
    this.#connected = this.#open();
    return this.#connected;
  }

  refreshToken(): void {
    this.#setup.events.count('refreshes');
    this.#notify({ refresh: { token: this.#signToken() } });
  }

  expireToken(): void {
    throw new TypeError('the benchmark does not restart Centrifugo');
  }

  call(): Promise<never> {
    return Promise.reject(new TypeError('Centrifugo has no search'));
  }

  startTyping(channel: string): void {
    this.#notify({ publish: { channel, data: { typing: true } } });
  }

  async send(channel: string, text: string): Promise<void> {
    await this.#requestWhenLive({ publish: { channel, data: { text } } });
  }

  async #open(): Promise<void> {
    const { endpoint, events } = this.#setup;
    this.isLive = false;
    this.#socket?.close();
    this.#socket = undefined;
    events.count('attempts');
    let socket: RawSocket | undefined;
    socket = await openSocket(
      new URL(endpoint.webSocketUrl),
      'centrifuge-json',
      {
        onMessage: (buffer, start, end) => {
          for (const line of buffer.toString('utf8', start, end).split('\n'))
            this.#handleReply(JSON.parse(line) as Reply);
        },
        closed: (code) => {
          if (socket !== undefined && socket === this.#socket) this.#handleClose(code);
        },
      },
      endpoint.sourceAddress,
    );
    this.#socket = socket;
    await this.#request({ connect: { token: this.#signToken() } });
    this.isLive = true;
  }

  #signToken(): string {
    const { account, conversations } = this.#setup;
    const claims = {
      sub: account.userId,
      exp: Math.round(Date.now() / 1000) + TOKEN_LIFE_SECONDS,
      channels: [account.userId, ...conversations.map(({ id }) => id)],
    };
    const signed = [{ alg: 'HS256', typ: 'JWT' }, claims]
      .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
      .join('.');
    return `${signed}.${createHmac('sha256', this.#key).update(signed).digest('base64url')}`;
  }

  async #request(command: object): Promise<void> {
    const id = ++this.#lastId;
    this.#write({ id, ...command });
    const { error } = await new Promise<Reply>((done) => this.#pending.set(id, done));
    this.#pending.delete(id);
    if (error !== undefined) throw new TypeError(error.message);
  }

  /** A live device writes in the same tick, so that a reconnect sees the request and waits for it. */
  async #requestWhenLive(command: object): Promise<void> {
    if (!this.isLive) await this.#connected;
    if (!this.isLive) throw new TypeError('CLOSED');
    await this.#request(command);
  }

  #notify(command: object): void {
    const { events } = this.#setup;
    this.#requestWhenLive(command).catch((error: Error) => events.onFailure(error.message));
  }

  #write(frame: object): void {
    this.#socket?.send(Buffer.from(JSON.stringify(frame)));
  }

  #handleReply(reply: Reply): void {
    if (reply.id !== undefined) return this.#pending.get(reply.id)?.(reply);
    // An empty reply is a ping.
    if (reply.push === undefined) return this.#write({});
    const { channel, pub } = reply.push;
    const { account, events } = this.#setup;
    if (pub?.data.text === undefined || pub.info.user === account.userId) return;
    events.onMessage(this, pub.data.text, (kind) =>
      this.#notify({ publish: { channel: pub.info.user, data: { [kind]: channel } } }),
    );
  }

  #handleClose(code: number): void {
    this.isLive = false;
    this.#setup.events.count('closed');
    this.#setup.events.onFailure(`closed with code ${code}`);
    for (const settle of this.#pending.values()) settle({ error: { message: 'CLOSED' } });
  }
}
