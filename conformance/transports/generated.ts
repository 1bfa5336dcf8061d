/**
 * Clients generated from proto/ for Connect, gRPC and gRPC-Web. Unary calls invoke the methods directly. The live
 * protocol uses a single bidirectional stream over HTTP/2, or a server stream plus Submit otherwise.
 */
import {
  Code,
  ConnectError,
  createClient,
  type Interceptor,
  type Transport,
} from '@connectrpc/connect';
import {
  createConnectTransport,
  createGrpcTransport,
  createGrpcWebTransport,
  Http2SessionManager,
} from '@connectrpc/connect-node';
import {
  OpenRequestSchema,
  SessionService,
  type ClientFrame,
  type ServerFrame,
} from '../../proto/gen/parley/client/v1/session_pb.ts';
import { ErrorInfoSchema } from '../../proto/gen/parley/v1/errors_pb.ts';
import type {
  CallResult,
  Call,
  ClientTransport,
  Json,
  Line,
  OpenOptions,
  Rejection,
} from './transport.ts';
import { toClientFrame, toPlainFrame, toMessage, toPlain } from './encoding.ts';
import { Uplink } from './uplink.ts';

const ANSWER_MS_MAX = 30_000;

type TransportFactory = (token: string) => Transport;

export function createConnectRpc(baseUrl: string): ClientTransport {
  const options = { baseUrl, httpVersion: '1.1', useBinaryFormat: true } as const;
  return createHalfDuplex('Connect', (token) =>
    createConnectTransport({ ...options, interceptors: [createAuthInterceptor(token)] }),
  );
}

export function createGrpcWeb(baseUrl: string): ClientTransport {
  const options = { baseUrl, httpVersion: '1.1' } as const;
  return createHalfDuplex('gRPC-Web', (token) =>
    createGrpcWebTransport({ ...options, interceptors: [createAuthInterceptor(token)] }),
  );
}

export function createGrpc(baseUrl: string): ClientTransport {
  const sessionManager = new Http2SessionManager(baseUrl);
  const transportFor: TransportFactory = (token) =>
    createGrpcTransport({ baseUrl, sessionManager, interceptors: [createAuthInterceptor(token)] });
  return {
    name: 'gRPC',
    hasFreeStart: true,
    isJson: false,
    call: (call) => callUnary(transportFor(call.token), call),
    open: (opening) => openBidiStream(transportFor(opening.token), opening),
    close: () => sessionManager.abort(),
  };
}

function createHalfDuplex(name: string, transportFor: TransportFactory): ClientTransport {
  return {
    name,
    hasFreeStart: false,
    isJson: false,
    call: (call) => callUnary(transportFor(call.token), call),
    open: (opening) => openServerStream(transportFor(opening.token), opening),
  };
}

function createAuthInterceptor(token: string): Interceptor {
  return (next) => (request) => {
    if (token !== '') request.header.set('authorization', `Bearer ${token}`);
    return next(request);
  };
}

async function callUnary(transport: Transport, { method, request }: Call): Promise<CallResult> {
  const message = toMessage(method.input, request);
  try {
    const response = await transport.unary(method, undefined, ANSWER_MS_MAX, undefined, message);
    return { done: toPlain(response.message) };
  } catch (error) {
    return { refusal: toRejection(ConnectError.from(error)) };
  }
}

function toRejection(error: ConnectError): Rejection {
  const [info] = error.findDetails(ErrorInfoSchema);
  return {
    reason: info?.reason ?? `none: ${error.message}`,
    code: Code[error.code].replaceAll(/(?<=.)([A-Z])/g, '_$1').toLowerCase(),
    message: error.rawMessage,
    metadata: info?.metadata ?? {},
    retryAfterMs: Number(info?.retryAfterMs ?? 0),
  };
}

function openServerStream(transport: Transport, { first, listener }: OpenOptions): Line {
  const client = createClient(SessionService, transport);
  const gone = new AbortController();
  const { signal } = gone;
  let connectionId = '';
  const following = new StreamReader(listener, gone);
  const uplink = new Uplink({
    submit: async (frames) => {
      const request = { connectionId, frames: frames.map(toClientFrame) };
      return (await client.submit(request, { signal })).frames.map(toPlainFrame);
    },
    onReply: (reply) => listener.onFrame(reply),
    onError: (error) => following.fail(error),
  });
  const stream = client.stream(toMessage(OpenRequestSchema, first ?? {}), { signal });
  void following.readAll(stream, ({ ready }) => {
    if (ready === undefined) return;
    ({ connectionId } = ready);
    uplink.start();
  });
  return { send: (frame) => uplink.send(frame), drop: () => following.abort() };
}

function openBidiStream(transport: Transport, { first, listener }: OpenOptions): Line {
  const gone = new AbortController();
  const up = new FrameQueue();
  if (first !== undefined) up.send(toClientFrame(first));
  const stream = createClient(SessionService, transport).connect(up.readAll(), {
    signal: gone.signal,
  });
  const following = new StreamReader(listener, gone);
  void following.readAll(stream).finally(() => up.end());
  return { send: (frame: Json) => up.send(toClientFrame(frame)), drop: () => following.abort() };
}

/** Reads a stream until it ends, then notifies the listener exactly once. */
class StreamReader {
  readonly #listener: OpenOptions['listener'];
  readonly #abortController: AbortController;
  #isEnded = false;

  constructor(listener: OpenOptions['listener'], gone: AbortController) {
    this.#listener = listener;
    this.#abortController = gone;
  }

  async readAll(
    stream: AsyncIterable<ServerFrame>,
    seen: (frame: ServerFrame) => void = () => undefined,
  ): Promise<void> {
    try {
      for await (const frame of stream) {
        if (this.#isEnded) return;
        this.#listener.onFrame(toPlainFrame(frame));
        seen(frame);
        if (frame.close !== undefined) this.#end(frame.close.code, frame.close.reason);
      }
      this.#end(1000, '');
    } catch (error) {
      this.fail(error);
    }
  }

  fail(error: unknown): void {
    this.#end(0, toRejection(ConnectError.from(error)).reason);
  }

  abort(): void {
    this.#end(1006, 'the client disconnected');
  }

  #end(code: number, reason: string): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#abortController.abort();
    this.#listener.onClose({ code, reason });
  }
}

/** Queues the client's frames for the stream to consume. */
class FrameQueue {
  readonly #queue: ClientFrame[] = [];
  #isEnded = false;
  #wake: () => void = () => undefined;

  send(frame: ClientFrame): void {
    this.#queue.push(frame);
    this.#wake();
  }

  end(): void {
    this.#isEnded = true;
    this.#wake();
  }

  async *readAll(): AsyncIterable<ClientFrame> {
    for (;;) {
      const frame = this.#queue.shift();
      if (frame !== undefined) yield frame;
      else if (this.#isEnded) return;
      else
        await new Promise<void>((wake) => {
          this.#wake = wake;
        });
    }
  }
}
