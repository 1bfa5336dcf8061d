/** Keeps one device connected. The SDK's own state machine decides when to retry and when to refresh the token. */
import type {
  ConnectionEffect,
  ConnectionEvent,
  ConnectionMachine,
  TimerName,
} from '../../../clients/sdk/dist/clients/sdk/src/connection/connection-machine.js';
import { call, type Account } from '../../../tests/harness/users/accounts.ts';
import { openSocket, type RawSocket } from '../../load/raw-socket.ts';
import { queueAttempt } from './attempt-queue.ts';
import { Deferred } from './deferred.ts';

const RESPONSE_MS_MAX = 60_000;
const OFFLINE_MS_MAX = 600_000;
const TOKEN_LIFE_MS = 86_400_000;
const ABNORMAL_CLOSE = 1006;
/** The pending request that a `caughtUp` frame completes. Real request IDs are positive. */
const CAUGHT_UP = -1;
const HELLO = 1;

type Reason = Extract<ConnectionEvent, { is: 'refused' }>['reason'];

interface WireError {
  readonly reason: string;
  readonly retryAfterMs?: number;
}

export interface SessionFrame {
  readonly id?: number;
  readonly error?: WireError;
  readonly result?: unknown;
  readonly ready?: {
    readonly resumed?: boolean;
    readonly reconnect?: { readonly baseMs?: number; readonly maxMs?: number };
  };
  readonly caughtUp?: object;
  readonly auth?: object;
  readonly drain?: { readonly reconnectAfterMs?: number };
  readonly ping?: object;
}

export interface Endpoint {
  readonly httpUrl: string;
  readonly webSocketUrl: string;
  readonly sourceAddress?: string | undefined;
}

export interface SessionEvents {
  /** `refused` is an error with a retry delay. `closed` is the loss of a live connection. */
  count(what: 'attempts' | 'refused' | 'refreshes' | 'closed'): void;
  onRetry(cause: string): void;
  onFailure(cause: string): void;
}

export interface SessionOptions {
  readonly endpoint: Endpoint;
  readonly account: Account;
  readonly machine: ConnectionMachine;
  readonly events: SessionEvents;
  /** The method that the SDK calls on its connection to refresh a token. */
  readonly liveRefresh: string;
}

/** Subclasses supply the frames that concern conversations. */
export abstract class Session {
  readonly #endpoint: Endpoint;
  readonly #machine: ConnectionMachine;
  readonly #events: SessionEvents;
  readonly #liveRefresh: string;
  readonly #pending = new Map<number, (frame: SessionFrame) => void>();
  readonly #timers: Partial<Record<TimerName | 'offline', NodeJS.Timeout | undefined>> = {};
  #accessToken: string;
  #refreshToken: string;
  #socket: RawSocket | undefined;
  /** Closes the socket, even while it is opening. */
  #abandon: (() => void) | undefined;
  /** Increases whenever a connection ends, so that its late events are ignored. */
  #generation = 0;
  /** Set while the device is trying to become live. */
  #connecting: Deferred<void> | undefined;
  #isLive = false;
  #skewMs = 0;
  #lastId = HELLO;

  constructor({ endpoint, account, machine, events, liveRefresh }: SessionOptions) {
    this.#endpoint = endpoint;
    this.#machine = machine;
    this.#events = events;
    this.#liveRefresh = liveRefresh;
    this.#accessToken = account.accessToken;
    this.#refreshToken = account.refreshToken;
  }

  /** Whether the device is connected and has caught up. */
  get isLive(): boolean {
    return this.#isLive;
  }

  get hasRequests(): boolean {
    return this.#pending.size > 0;
  }

  /** Replaces any current connection, and resolves when the device is live. */
  async connect(): Promise<void> {
    this.#apply({ is: 'stop' });
    this.#expectLive();
    this.#step({ is: 'start' });
    await this.waitUntilLive();
  }

  /** Acts as if the server had warned of the token's expiry. */
  refreshToken(): void {
    if (this.#machine.isReady) this.#step({ is: 'expiring' });
  }

  /** The next connection then needs a refresh first. */
  expireToken(): void {
    this.#skewMs += TOKEN_LIFE_MS;
  }

  /** Returns the fields of `hello` other than the token. */
  protected abstract buildHello(): object;

  /** Makes the requests that follow `ready`. */
  protected abstract catchUp(isResumed: boolean): Promise<void>;

  protected abstract onFrame(frame: SessionFrame): void;

  protected async waitUntilLive(): Promise<void> {
    await this.#connecting?.promise;
  }

  protected async waitUntilCaughtUp(): Promise<void> {
    const { error } = await this.#waitFor(CAUGHT_UP);
    if (error !== undefined) throw new TypeError(error.reason);
  }

  /** Repeats a request that is refused with a retry delay, as long as the connection lasts. */
  protected async request(frame: object): Promise<SessionFrame> {
    for (const generation = this.#generation; ;) {
      if (this.#socket === undefined || generation !== this.#generation)
        throw new TypeError('CLOSED');
      const id = ++this.#lastId;
      this.write({ id, ...frame });
      const response = await this.#waitFor(id);
      if (response.error === undefined) return response;
      const { reason, retryAfterMs = 0 } = response.error;
      if (retryAfterMs === 0) throw new TypeError(reason);
      this.#events.count('refused');
      this.#events.onRetry(`request: ${reason}`);
      await new Promise((done) => setTimeout(done, retryAfterMs));
    }
  }

  protected notify(frame: object): void {
    if (this.#connecting === undefined) this.write(frame);
    // `#giveUp` reports the failure.
    else this.#connecting.promise.then(() => this.write(frame)).catch(() => undefined);
  }

  protected write(frame: object): void {
    this.#socket?.send(Buffer.from(JSON.stringify(frame)));
  }

  #waitFor(id: number): Promise<SessionFrame> {
    return new Promise((done) => {
      const settle = (frame: SessionFrame): void => {
        clearTimeout(timer);
        this.#pending.delete(id);
        done(frame);
      };
      const timer = setTimeout(settle, RESPONSE_MS_MAX, { error: { reason: 'NO_RESPONSE' } });
      this.#pending.set(id, settle);
    });
  }

  #step(event: ConnectionEvent): void {
    this.#apply(event);
    if (this.#machine.phase === 'stopped') this.#giveUp();
  }

  #apply(event: ConnectionEvent): void {
    const monotonicMs = performance.now() + this.#skewMs;
    const moment = { nowMs: Date.now(), monotonicMs, chance: Math.random() };
    for (const effect of this.#machine.step(event, moment)) this.#perform(effect);
  }

  #perform(effect: ConnectionEffect): void {
    if (effect.is === 'open') void this.#open();
    else if (effect.is === 'close') this.#drop();
    else if (effect.is === 'hello')
      this.write({ id: HELLO, hello: { token: effect.token, ...this.buildHello() } });
    else if (effect.is === 'auth') this.write({ auth: { token: effect.token } });
    else if (effect.is === 'credential')
      void this.#fetchCredential(effect.why === 'start').then((event) => this.#step(event));
    else if (effect.is === 'clear') this.#clearTimer(effect.name);
    else if (effect.is === 'timer') {
      const { name, ms } = effect;
      if (name === 'retry') this.#events.onRetry(`connect: ${this.#machine.reason}`);
      this.#clearTimer(name);
      this.#timers[name] = setTimeout(() => {
        this.#clearTimer(name);
        const fire = (): void => this.#step({ is: 'timer', name });
        if (name === 'retry') queueAttempt(fire);
        else fire();
      }, ms);
    }
  }

  #clearTimer(name: TimerName | 'offline'): void {
    clearTimeout(this.#timers[name]);
    this.#timers[name] = undefined;
  }

  async #fetchCredential(isFirst: boolean): Promise<ConnectionEvent> {
    const error = await (isFirst ? undefined : this.#refresh());
    if (error === undefined)
      return { is: 'credential', token: this.#accessToken, expiresInMs: TOKEN_LIFE_MS };
    const { reason, retryAfterMs = 0 } = error;
    if (retryAfterMs > 0) this.#events.count('refused');
    this.#events.onRetry(`refresh: ${reason}`);
    return { is: 'credential-failed', reason: reason as Reason, retryAfterMs };
  }

  async #refresh(): Promise<WireError | undefined> {
    const body = { refreshToken: this.#refreshToken };
    const response = (await this.#refreshLive(body)) ?? (await this.#refreshOverHttp(body));
    const { tokens, ...error } = (response ?? {}) as { tokens?: Account };
    if (tokens === undefined) return { reason: 'BACKEND_UNAVAILABLE', ...error };
    this.#accessToken = tokens.accessToken;
    this.#refreshToken = tokens.refreshToken;
    this.#events.count('refreshes');
    return undefined;
  }

  async #refreshLive(request: object): Promise<unknown> {
    if (!this.#machine.isReady) return undefined;
    const id = ++this.#lastId;
    this.write({ id, call: { method: this.#liveRefresh, request } });
    return (await this.#waitFor(id)).result;
  }

  /** An online device's HTTP connection times out between two refreshes. */
  async #refreshOverHttp(body: object): Promise<unknown> {
    const options = { body, isNewConnection: this.#machine.isReady };
    const response = call(this.#endpoint.httpUrl, 'POST', '/v1/auth/refresh', options);
    return (await response.catch(() => undefined))?.body;
  }

  async #open(): Promise<void> {
    this.#events.count('attempts');
    const generation = this.#generation;
    const isCurrent = (): boolean => generation === this.#generation;
    const { webSocketUrl, sourceAddress } = this.#endpoint;
    const events = {
      onMessage: (bytes: Buffer, start: number, end: number): void => {
        const parsed = JSON.parse(bytes.toString('utf8', start, end)) as
          | SessionFrame
          | SessionFrame[];
        for (const frame of Array.isArray(parsed) ? parsed : [parsed])
          if (isCurrent()) this.#handleFrame(frame);
      },
      closed: (code: number): void => {
        if (isCurrent()) this.#onClosed(code);
      },
      opening: (abandon: () => void): void => void (this.#abandon = abandon),
    };
    const url = new URL(webSocketUrl);
    // A socket that fails to open also reports that it has closed.
    const socket = await openSocket(url, 'parley.v1.json', events, sourceAddress).catch(
      () => undefined,
    );
    if (socket === undefined || !isCurrent()) return socket?.close();
    this.#socket = socket;
    this.#step({ is: 'opened' });
  }

  #onClosed(code: number): void {
    if (this.#isLive) {
      this.#events.count('closed');
      this.#events.onFailure(`closed: ${code}`);
    }
    this.#drop();
    this.#step({ is: 'closed', code, reason: '' });
  }

  #drop(): void {
    this.#generation++;
    this.#abandon?.();
    this.#abandon = undefined;
    this.#socket = undefined;
    this.#isLive = false;
    this.#expectLive();
    for (const settle of this.#pending.values()) settle({ error: { reason: 'CLOSED' } });
  }

  #expectLive(): void {
    if (this.#connecting !== undefined) return;
    this.#connecting = new Deferred();
    this.#timers.offline = setTimeout(() => this.#giveUp(), OFFLINE_MS_MAX);
  }

  #giveUp(): void {
    const connecting = this.#connecting;
    if (connecting === undefined) return;
    const cause = `a device cannot connect: ${this.#machine.reason ?? 'NO_RESPONSE'}`;
    this.#apply({ is: 'stop' });
    this.#clearTimer('offline');
    this.#connecting = undefined;
    this.#events.onFailure(cause);
    connecting.reject(new TypeError(cause));
  }

  #handleFrame(frame: SessionFrame): void {
    const { id = 0, ready, error, drain } = frame;
    if (frame.ping !== undefined) this.write({ pong: {} });
    else if (ready !== undefined) {
      this.#step({ is: 'ready', baseMs: 0, maxMs: 0, ...ready.reconnect });
      void this.#becomeLive(ready.resumed === true);
    } else if (error !== undefined && !this.#machine.isReady) {
      const { reason, retryAfterMs = 0 } = error;
      if (retryAfterMs > 0) this.#events.count('refused');
      this.#step({ is: 'refused', reason: reason as Reason, retryAfterMs });
    } else if (frame.auth !== undefined) this.refreshToken();
    else if (drain !== undefined) this.#step({ is: 'drain', reconnectAfterMs: 0, ...drain });
    else {
      this.onFrame(frame);
      this.#pending.get(frame.caughtUp === undefined ? id : CAUGHT_UP)?.(frame);
    }
  }

  async #becomeLive(isResumed: boolean): Promise<void> {
    const generation = this.#generation;
    const error = await this.catchUp(isResumed).catch((thrown: unknown) => thrown as Error);
    if (generation !== this.#generation) return;
    if (error !== undefined) {
      this.#events.onFailure(`catch-up: ${error.message}`);
      return this.#onClosed(ABNORMAL_CLOSE);
    }
    this.#step({ is: 'caught-up' });
    this.#isLive = true;
    this.#clearTimer('offline');
    this.#connecting?.resolve();
    this.#connecting = undefined;
  }
}
