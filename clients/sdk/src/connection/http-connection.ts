/**
 * The base class for long-polling and Connect, which provide a live connection over plain HTTP requests for networks
 * that block WebSockets. Outgoing frames are sent in separate requests. The subclass implements receiving.
 */
import { platformFetch } from '../../../../core/portable/platform-fetch.ts';
import type { ClientFrame, ServerFrame, WireError } from '../protocol/contract.ts';
import { ClientError, toClientError } from '../protocol/errors.ts';
import { REASONS } from '../../../../core/portable/reasons.ts';
import { takeBatch } from './frame-batch.ts';
import type { TransportConnection, TransportEvents } from './transport.ts';

export type Fetch = typeof fetch;

export interface HttpTarget {
  readonly url: string;
  readonly events: TransportEvents;
  readonly fetch: Fetch | undefined;
}

/** The server responds to sends within 10 s, and the client times out calls after 15 s. */
const SUBMIT_MS_MAX = 20_000;
/**
 * Each call gets its own request, so that it does not wait behind a slower call. Browsers allow six HTTP/1.1
 * connections per server, and the other three are used for incoming frames, ordered outgoing frames and pings.
 */
const CALLS_AT_ONCE = 3;
/** How long to wait for the final frame of a session. */
const LAST_FRAME_MS = 2_000;
/** A smaller response arrives in one packet. */
const PROGRESS_BYTES_MIN = 1_500;

export abstract class HttpConnection implements TransportConnection {
  protected readonly events: TransportEvents;
  protected connectionId = '';
  protected isDone = false;
  readonly #url: string;
  readonly #fetch: Fetch | undefined;
  readonly #running = new Set<AbortController>();
  /** Frames that must arrive in order. They are sent one request at a time. */
  readonly #ordered: ClientFrame[] = [];
  readonly #calls: ClientFrame[] = [];
  #isSubmitting = false;
  #isPinging = false;
  #callsRunning = 0;
  #progressReports = 0;
  #token = '';

  constructor({ url, events, fetch }: HttpTarget) {
    this.#url = url.replace(/\/$/, '');
    this.#fetch = fetch;
    this.events = events;
    // There is no connection to wait for, because the hello is the first request.
    queueMicrotask(() => {
      if (!this.isDone) events.opened();
    });
  }

  protected abstract readonly submitPath: string;
  /** Sends the hello and forwards all incoming frames until the connection fails. */
  protected abstract follow(hello: ClientFrame): Promise<never>;

  send(frames: readonly ClientFrame[]): void {
    if (this.isDone) return;
    for (const frame of frames) {
      this.#token = (frame.hello ?? frame.auth)?.token ?? this.#token;
      if (frame.hello !== undefined)
        this.follow(frame).catch((error: unknown) => this.#onError(error, frame.id));
      else if (frame.bye !== undefined) this.#leave();
      else if (frame.ping !== undefined) this.#ping();
      else if (frame.send ?? frame.receipt ?? frame.typing ?? frame.focus)
        this.#ordered.push(frame);
      else this.#calls.push(frame);
    }
    this.#flush();
  }

  close(): void {
    this.isDone = true;
    for (const request of this.#running) request.abort();
  }

  /** Forwards received frames, unless the connection has already closed. */
  protected receive(frames: readonly ServerFrame[]): void {
    if (this.isDone) return;
    this.connectionId ||= frames[0]?.ready?.connectionId ?? '';
    this.events.frames(frames);
  }

  /** Reports that part of a large response has arrived, so that a slow download is not mistaken for silence. */
  protected reportProgress(receivedBytes: number): void {
    if (receivedBytes < PROGRESS_BYTES_MIN || this.connectionId === '') return;
    this.#progressReports += 1;
    this.receive([{ progress: {} }]);
  }

  protected async post<T>(path: string, body: string, ms: number): Promise<T> {
    const { response, done } = await this.request(path, { body, ms });
    try {
      return JSON.parse(await this.#readText(response)) as T;
    } catch (cause) {
      throw noResponseError(cause);
    } finally {
      done();
    }
  }

  /**
   * Rejects with the server's error, or with BACKEND_UNAVAILABLE. Call `done` when you have finished reading the
   * response body, so that the request is no longer tracked.
   */
  protected async request(
    path: string,
    o: { readonly body: BodyInit; readonly ms?: number; readonly type?: string },
  ): Promise<{ readonly response: Response; readonly done: () => void }> {
    const abort = new AbortController();
    this.#running.add(abort);
    if (o.ms !== undefined) this.#abortWhenStalled(abort, o.ms);
    const done = (): void => {
      this.#running.delete(abort);
    };
    try {
      const init = { ...this.#buildPost(o.body, o.type), signal: abort.signal };
      const response = await (this.#fetch ?? platformFetch)(this.#url + path, init);
      if (response.ok) return { response, done };
      throw toClientError((await response.json()) as WireError);
    } catch (error) {
      done();
      throw error instanceof ClientError ? error : noResponseError(error);
    }
  }

  #abortWhenStalled(request: AbortController, ms: number): void {
    const reports = this.#progressReports;
    AbortSignal.timeout(ms).addEventListener('abort', () => {
      if (reports === this.#progressReports) request.abort();
      else if (this.#running.has(request)) this.#abortWhenStalled(request, ms);
    });
  }

  async #readText(response: Response): Promise<string> {
    const reader = response.body?.getReader?.();
    // React Native cannot stream a response.
    if (reader === undefined) return response.text();
    const decoder = new TextDecoder();
    for (let text = ''; ;) {
      const { value } = await reader.read();
      if (value === undefined) return text;
      this.reportProgress(text.length);
      text += decoder.decode(value, { stream: true });
    }
  }

  /** A ping must not wait behind the slow calls that caused it. */
  #ping(): void {
    if (this.#isPinging) return;
    this.#isPinging = true;
    this.#submit(['{"ping":{}}'], () => (this.#isPinging = false));
  }

  #buildPost(body: BodyInit, type = 'application/json'): RequestInit {
    const headers = { 'content-type': type, authorization: `Bearer ${this.#token}` };
    return { method: 'POST', headers, body };
  }

  #flush(): void {
    if (this.connectionId === '' || this.isDone) return;
    if (!this.#isSubmitting && this.#ordered.length > 0) {
      this.#isSubmitting = true;
      this.#submit(takeBatch(this.#ordered), () => (this.#isSubmitting = false));
    }
    while (this.#callsRunning < CALLS_AT_ONCE && this.#calls.length > 0) {
      this.#callsRunning += 1;
      this.#submit([JSON.stringify(this.#calls.shift())], () => (this.#callsRunning -= 1));
    }
  }

  #submit(batch: readonly string[], ended: () => void): void {
    this.post<{ readonly frames?: readonly ServerFrame[] }>(
      this.submitPath,
      this.#encodeBatch(batch),
      SUBMIT_MS_MAX,
    ).then(
      ({ frames = [] }) => {
        ended();
        if (frames.length > 0) this.receive(frames);
        this.#flush();
      },
      (error: unknown) => {
        ended();
        const isOver = error instanceof ClientError && error.reason === 'CONNECTION_UNKNOWN';
        if (!isOver) return this.#onError(error);
        // If the receive channel is still open, the server will send a final frame that explains why the session ended.
        AbortSignal.timeout(LAST_FRAME_MS).addEventListener('abort', () => this.#onError(error));
      },
    );
  }

  #encodeBatch(batch: readonly string[]): string {
    return `{"connectionId":${JSON.stringify(this.connectionId)},"frames":[${batch.join(',')}]}`;
  }

  /** Uses `keepalive` so that the request is sent even if the page is closing. */
  #leave(): void {
    if (this.connectionId === '') return;
    const init = { ...this.#buildPost(this.#encodeBatch(['{"bye":{}}'])), keepalive: true };
    (this.#fetch ?? platformFetch)(this.#url + this.submitPath, init).catch(() => undefined);
  }

  /** `helloId` identifies the hello frame, in case that is what was rejected. */
  #onError(thrown: unknown, helloId?: number): void {
    if (this.isDone) return;
    const error = thrown instanceof ClientError ? thrown : noResponseError(thrown);
    const { reason, message, retryAfterMs, metadata } = error;
    const isAnswer = reason !== 'BACKEND_UNAVAILABLE' && reason !== 'PROTOCOL_UNSUPPORTED';
    if (isAnswer && helloId !== undefined && this.connectionId === '')
      return this.receive([{ id: helloId, error: { reason, message, retryAfterMs, metadata } }]);
    this.close();
    this.events.closed((isAnswer && REASONS[reason].close) || 1006, isAnswer ? reason : '');
  }
}

/**
 * Returns the error for a request that the server did not respond to. An error page from a proxy does not count as a
 * response.
 */
export function noResponseError(cause: unknown): ClientError {
  return new ClientError('BACKEND_UNAVAILABLE', 'no response', { cause });
}
