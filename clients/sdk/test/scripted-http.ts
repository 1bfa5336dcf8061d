/** A fake HTTP server whose responses are scripted by the test. */
import assert from 'node:assert/strict';

export interface ScriptedRequest {
  readonly path: string;
  readonly token: string;
  readonly body: Uint8Array;
  /** The body as JSON, without the envelope header. */
  readonly json: Record<string, unknown>;
  respond(body: unknown, status?: number): void;
  /** Starts a streaming response. */
  stream(type: string): ReadableStreamDefaultController<Uint8Array>;
  /** Simulates a network failure. */
  fail(): void;
  readonly signal: AbortSignal;
}

export class ScriptedHttp {
  readonly requests: ScriptedRequest[] = [];
  #seen = 0;

  readonly fetch = (input: unknown, init: RequestInit = {}): Promise<Response> =>
    new Promise((resolve, reject) => {
      const { signal } = init;
      const body =
        typeof init.body === 'string'
          ? new TextEncoder().encode(init.body)
          : (init.body as Uint8Array);
      const text = new TextDecoder().decode(body);
      signal?.addEventListener('abort', () => reject(new DOMException('aborted', 'AbortError')));
      this.requests.push({
        path: new URL(String(input)).pathname,
        token: new Headers(init.headers).get('authorization') ?? '',
        body,
        json: JSON.parse(text.slice(text.indexOf('{'))) as Record<string, unknown>,
        respond: (answer, status = 200) =>
          resolve(
            new Response(typeof answer === 'string' ? answer : JSON.stringify(answer), { status }),
          ),
        stream: (type) => {
          let controller: ReadableStreamDefaultController<Uint8Array> | undefined;
          const stream = new ReadableStream<Uint8Array>({
            start: (made) => void (controller = made),
          });
          signal?.addEventListener('abort', () => controller?.error(new Error('aborted')));
          resolve(new Response(stream, { headers: { 'content-type': type } }));
          assert.ok(controller);
          return controller;
        },
        fail: () => reject(new TypeError('fetch failed')),
        signal: signal ?? new AbortController().signal,
      });
    });

  /** Returns the next request that the test has not seen yet. Fails if there is none. */
  async next(path?: string): Promise<ScriptedRequest> {
    for (let i = 0; i < 20 && this.requests.length <= this.#seen; i++) await tick();
    const request = this.requests[this.#seen++];
    assert.ok(request, 'nothing was asked');
    if (path !== undefined) assert.equal(request.path, path);
    return request;
  }

  async assertNoRequests(): Promise<void> {
    await tick();
    assert.deepEqual(
      this.requests.slice(this.#seen).map((request) => request.path),
      [],
    );
  }
}

export function tick(): Promise<void> {
  return new Promise((done) => setImmediate(done));
}
