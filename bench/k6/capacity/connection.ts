/** Keeps one device connected and its token valid, and matches replies to requests. It never stops retrying. */
import { callAsync } from '../client/http.ts';
import type { Tokens } from '../client/session.ts';
import { HELLO_ID, type Connection, type ServerFrame } from '../client/transport.ts';
import { connectWebSocket } from '../client/websocket-transport.ts';
import { TIMEOUT_MS } from '../run/environment.ts';
import type { ApiError } from '../run/failures.ts';
import { sleep } from '../run/sleep.ts';
import type { Recorder } from './recorder.ts';

/** The state that the connections of a virtual user share. */
export interface Context {
  readonly webSocketUrl: string;
  readonly recorder: Recorder;
  /** Since when the virtual user has waited for the server without receiving a frame on any connection. */
  waitingSinceMs: number | undefined;
  /** The largest proven difference between this machine's clock and a node's. */
  clockErrorMs: number;
}

interface Request {
  /** Cleared once the frame has been sent. */
  frame: object | undefined;
  readonly sinceMs: number;
  readonly resolve: (reply: ServerFrame) => void;
}

interface Handlers {
  /** Returns the fields of `hello` other than the token. */
  buildHello(): object;
  /** Makes the requests that follow `ready`. */
  catchUp(isResumed: boolean): Promise<ApiError | undefined>;
  onFrame(frame: ServerFrame): void;
}

const NO_RESPONSE = { message: `No response within ${TIMEOUT_MS / 1000} s` };
const NO_REFRESH = { message: `A token refresh did not succeed within ${TIMEOUT_MS / 1000} s` };
const RETRY_MS = 1000;
const RETRY_MS_MAX = 30_000;
/** The server warns a device this long before its token expires, and the SDK then refreshes it. */
const AUTH_WARNING_MS = 60_000;

export class DeviceConnection {
  readonly #context: Context;
  readonly #handlers: Handlers;
  readonly #requests = new Map<number, Request>();
  #tokens: Pick<Tokens, 'accessToken' | 'refreshToken'>;
  #socket: Connection | undefined;
  #phase: 'new' | 'connecting' | 'ready' | 'live' | 'stopped' = 'new';
  /** When the current connection attempt began, or when the next one is due. */
  #attemptMs = Infinity;
  #failures = 0;
  /** After this time, a device that is not live counts as offline. */
  #expectedMs = 0;
  #refreshMs = Infinity;
  /** Since when a refresh has been due. Without its first token, a device counts as offline instead. */
  #refreshDueMs: number | undefined;
  #lastId = HELLO_ID;

  constructor(context: Context, refreshToken: string, handlers: Handlers) {
    this.#context = context;
    this.#tokens = { accessToken: '', refreshToken };
    this.#handlers = handlers;
  }

  get token(): string {
    return this.#tokens.accessToken;
  }

  /** Whether the device is connected and has caught up. */
  get isLive(): boolean {
    return this.#phase === 'live';
  }

  get isIdle(): boolean {
    return this.isLive && this.#requests.size === 0;
  }

  /** Like an app that has been closed for a while, the device refreshes its token and then connects. */
  start(): void {
    void this.#refresh();
  }

  /** Replaces any current connection. */
  connect(): void {
    if (this.#phase === 'stopped') return;
    this.#disconnect();
    this.#attemptMs = Date.now();
    this.#context.waitingSinceMs ??= this.#attemptMs;
    const socket: Connection = connectWebSocket({
      webSocketUrl: this.#context.webSocketUrl,
      session: this,
      hello: this.#handlers.buildHello(),
      onFrame: (frame) => {
        if (this.#socket === socket) this.#handleFrame(frame);
      },
      onClose: (cause) => {
        if (this.#socket === socket) this.#handleFailure(cause);
      },
    });
    this.#socket = socket;
  }

  stop(): void {
    this.#disconnect();
    this.#phase = 'stopped';
  }

  /** Call this about once a second. Returns false if the user is offline. */
  tick(nowMs: number): boolean {
    if (nowMs >= this.#refreshMs) {
      if (this.#phase !== 'new') this.#refreshDueMs ??= nowMs;
      void this.#refresh();
    }
    if (this.#refreshDueMs !== undefined && nowMs - this.#refreshDueMs > TIMEOUT_MS) {
      // An overloaded node keeps its latency by rejecting refreshes, and the tokens can outlast the run.
      this.#context.recorder.count('failedRequests', this.#refreshDueMs);
      this.#context.recorder.recordCause(NO_REFRESH, this.#refreshDueMs);
      this.#refreshDueMs = nowMs;
    }
    if (this.#requests.size > 0)
      for (const [id, { sinceMs }] of this.#requests)
        if (nowMs - sinceMs > TIMEOUT_MS) this.#settle(id, { error: NO_RESPONSE });
    if (this.#phase === 'live') return true;
    if (this.#socket === undefined) {
      if (nowMs >= this.#attemptMs) this.connect();
    } else if (nowMs - this.#attemptMs > TIMEOUT_MS) this.#handleFailure(NO_RESPONSE);
    return nowMs < this.#expectedMs;
  }

  /** Drops the frame if the device is not connected. */
  notify(frame: object): void {
    if (this.#phase === 'live' || this.#phase === 'ready') this.#socket?.send(frame);
  }

  /** Waits for a connection, and repeats a request that is rejected with a retry delay, until the timeout. */
  async request(frame: object): Promise<ServerFrame> {
    for (const sinceMs = Date.now(); ;) {
      const reply = await new Promise<ServerFrame>((resolve) => {
        this.#requests.set(++this.#lastId, { frame, sinceMs, resolve });
        this.#flush();
      });
      const delayMs = Number(reply.error?.retryAfterMs ?? 0);
      if (reply.error === undefined || delayMs === 0) return reply;
      if (Date.now() + delayMs > sinceMs + TIMEOUT_MS) return reply;
      this.#context.recorder.recordCause(reply.error);
      await sleep(delayMs);
    }
  }

  call(method: string, request: object): Promise<ServerFrame> {
    return this.request({ call: { method, request } });
  }

  #flush(): void {
    if (this.#phase !== 'live' && this.#phase !== 'ready') return;
    for (const [id, request] of this.#requests) {
      if (request.frame === undefined) continue;
      this.#context.waitingSinceMs ??= Date.now();
      this.#socket?.send({ id, ...request.frame });
      request.frame = undefined;
    }
  }

  #settle(id: number, reply: ServerFrame): void {
    this.#requests.get(id)?.resolve(reply);
    this.#requests.delete(id);
  }

  #disconnect(): void {
    if (this.isLive) this.#expectedMs = Date.now() + TIMEOUT_MS;
    this.#phase = 'connecting';
    this.#socket?.close();
    this.#socket = undefined;
    for (const [id, { frame }] of this.#requests)
      if (frame === undefined) this.#settle(id, { error: { message: 'The connection closed' } });
  }

  #handleFailure(cause: ApiError): void {
    const { recorder } = this.#context;
    if (this.isLive) recorder.count('closed');
    recorder.recordCause(cause);
    this.#disconnect();
    const backoffMs = Math.random() * Math.min(RETRY_MS_MAX, RETRY_MS * 2 ** this.#failures++);
    this.#attemptMs = Date.now() + Math.max(backoffMs, Number(cause.retryAfterMs ?? 0));
  }

  #handleFrame(frame: ServerFrame): void {
    this.#context.waitingSinceMs = undefined;
    if (frame.ping) this.#socket?.send({ pong: {} });
    else if (frame.ready) void this.#handleReady(frame.ready);
    else if (frame.close) this.#handleFailure({ ...frame.close, code: String(frame.close.code) });
    else if (frame.error && this.#phase === 'connecting') this.#handleFailure(frame.error);
    else if (frame.drain) this.connect();
    else if (frame.id) this.#settle(Number(frame.id), frame);
    else this.#handlers.onFrame(frame);
  }

  async #handleReady(ready: NonNullable<ServerFrame['ready']>): Promise<void> {
    const { resumed = false, serverTimeMs = Date.now() } = ready;
    const context = this.#context;
    // The server read its clock at some time between the start of the attempt and now.
    context.clockErrorMs = Math.max(
      context.clockErrorMs,
      this.#attemptMs - serverTimeMs,
      serverTimeMs - Date.now(),
    );
    const socket = this.#socket;
    this.#phase = 'ready';
    this.#flush();
    const error = await this.#handlers.catchUp(resumed);
    if (socket !== this.#socket) return;
    if (error !== undefined) return this.#handleFailure(error);
    this.#phase = 'live';
    this.#failures = 0;
  }

  /** Like the SDK, a device refreshes over its connection if it can, and otherwise over HTTP. */
  async #refresh(): Promise<void> {
    this.#refreshMs = Infinity;
    const startMs = Date.now();
    const { refreshToken } = this.#tokens;
    const live = this.isLive
      ? await this.call('Auth.Refresh', { refreshToken, currentOnly: true })
      : {};
    if (this.#phase === 'stopped') return;
    const { value, error } = live.result
      ? { value: live.result as { tokens: Tokens }, error: undefined }
      : await callAsync<{ tokens: Tokens }>({
          route: 'POST /v1/auth/refresh',
          body: { refreshToken },
        });
    if (error !== undefined) {
      if (this.#phase === 'new' && error.reason === 'NO_RESPONSE')
        this.#context.waitingSinceMs ??= Date.now();
      this.#context.recorder.recordCause(error);
      this.#refreshMs = Date.now() + Math.max(RETRY_MS, Number(error.retryAfterMs ?? 0));
      return;
    }
    this.#tokens = value.tokens;
    if (this.#phase === 'new') {
      // Users who connect together would otherwise refresh together.
      this.#refreshMs = startMs + Math.random() * getRefreshIntervalMs(value.tokens);
      return this.connect();
    }
    this.#refreshDueMs = undefined;
    this.#refreshMs = startMs + getRefreshIntervalMs(value.tokens);
    this.#context.recorder.count('refreshes');
    // During a connection attempt, the hello may already have presented the previous token.
    if (this.#phase === 'connecting' && this.#socket !== undefined) this.connect();
    else this.notify({ auth: { token: this.token } });
  }
}

function getRefreshIntervalMs({ expiresInMs }: Tokens): number {
  return Math.max(expiresInMs / 2, expiresInMs - AUTH_WARNING_MS);
}
