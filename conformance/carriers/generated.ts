/**
 * Clients generated from proto/ for Connect, gRPC and gRPC-Web. Calls use the methods directly. The live protocol is
 * one bidirectional stream over HTTP/2, and otherwise a server stream plus Submit.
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
import type { Answer, Call, Carrier, Json, Line, Opening, Refusal } from './carrier.ts';
import { clientFrame, frameOf, messageOf, plain } from './encoding.ts';
import { Uplink } from './uplink.ts';

const ANSWER_MS_MAX = 30_000;

type TransportFor = (token: string) => Transport;

export function connectRpc(baseUrl: string): Carrier {
  const options = { baseUrl, httpVersion: '1.1', useBinaryFormat: true } as const;
  return upAndDown('Connect', (token) =>
    createConnectTransport({ ...options, interceptors: [signed(token)] }),
  );
}

export function grpcWeb(baseUrl: string): Carrier {
  const options = { baseUrl, httpVersion: '1.1' } as const;
  return upAndDown('gRPC-Web', (token) =>
    createGrpcWebTransport({ ...options, interceptors: [signed(token)] }),
  );
}

export function grpc(baseUrl: string): Carrier {
  const sessionManager = new Http2SessionManager(baseUrl);
  const transportFor: TransportFor = (token) =>
    createGrpcTransport({ baseUrl, sessionManager, interceptors: [signed(token)] });
  return {
    name: 'gRPC',
    hasFreeStart: true,
    isJson: false,
    call: (call) => answer(transportFor(call.token), call),
    open: (opening) => bothWays(transportFor(opening.token), opening),
    close: () => sessionManager.abort(),
  };
}

function upAndDown(name: string, transportFor: TransportFor): Carrier {
  return {
    name,
    hasFreeStart: false,
    isJson: false,
    call: (call) => answer(transportFor(call.token), call),
    open: (opening) => streamAndSubmit(transportFor(opening.token), opening),
  };
}

function signed(token: string): Interceptor {
  return (next) => (request) => {
    if (token !== '') request.header.set('authorization', `Bearer ${token}`);
    return next(request);
  };
}

async function answer(transport: Transport, { method, request }: Call): Promise<Answer> {
  const message = messageOf(method.input, request);
  try {
    const response = await transport.unary(method, undefined, ANSWER_MS_MAX, undefined, message);
    return { done: plain(response.message) };
  } catch (error) {
    return { refusal: refusalOf(ConnectError.from(error)) };
  }
}

function refusalOf(error: ConnectError): Refusal {
  const [info] = error.findDetails(ErrorInfoSchema);
  return {
    reason: info?.reason ?? `none: ${error.message}`,
    code: Code[error.code].replaceAll(/(?<=.)([A-Z])/g, '_$1').toLowerCase(),
    message: error.rawMessage,
    metadata: info?.metadata ?? {},
    retryAfterMs: Number(info?.retryAfterMs ?? 0),
  };
}

function streamAndSubmit(transport: Transport, { first, listener }: Opening): Line {
  const client = createClient(SessionService, transport);
  const gone = new AbortController();
  const { signal } = gone;
  let connectionId = '';
  const following = new Following(listener, gone);
  const uplink = new Uplink({
    submit: async (frames) => {
      const request = { connectionId, frames: frames.map(clientFrame) };
      return (await client.submit(request, { signal })).frames.map(frameOf);
    },
    replied: (reply) => listener.frame(reply),
    failed: (error) => following.failed(error),
  });
  const stream = client.stream(messageOf(OpenRequestSchema, first ?? {}), { signal });
  void following.all(stream, ({ ready }) => {
    if (ready === undefined) return;
    ({ connectionId } = ready);
    uplink.ready();
  });
  return { send: (frame) => uplink.send(frame), cut: () => following.cut() };
}

function bothWays(transport: Transport, { first, listener }: Opening): Line {
  const gone = new AbortController();
  const up = new FramesUp();
  if (first !== undefined) up.send(clientFrame(first));
  const stream = createClient(SessionService, transport).connect(up.all(), { signal: gone.signal });
  const following = new Following(listener, gone);
  void following.all(stream).finally(() => up.end());
  return { send: (frame: Json) => up.send(clientFrame(frame)), cut: () => following.cut() };
}

/** Reads a stream until it ends, then notifies the listener exactly once. */
class Following {
  readonly #listener: Opening['listener'];
  readonly #gone: AbortController;
  #isOver = false;

  constructor(listener: Opening['listener'], gone: AbortController) {
    this.#listener = listener;
    this.#gone = gone;
  }

  async all(
    stream: AsyncIterable<ServerFrame>,
    seen: (frame: ServerFrame) => void = () => undefined,
  ): Promise<void> {
    try {
      for await (const frame of stream) {
        if (this.#isOver) return;
        this.#listener.frame(frameOf(frame));
        seen(frame);
        if (frame.close !== undefined) this.#end(frame.close.code, frame.close.reason);
      }
      this.#end(1000, '');
    } catch (error) {
      this.failed(error);
    }
  }

  failed(error: unknown): void {
    this.#end(0, refusalOf(ConnectError.from(error)).reason);
  }

  cut(): void {
    this.#end(1006, 'the client disconnected');
  }

  #end(code: number, reason: string): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#gone.abort();
    this.#listener.ended({ code, reason });
  }
}

/** Queues the client's frames for the stream to consume. */
class FramesUp {
  readonly #waiting: ClientFrame[] = [];
  #isOver = false;
  #wake: () => void = () => undefined;

  send(frame: ClientFrame): void {
    this.#waiting.push(frame);
    this.#wake();
  }

  end(): void {
    this.#isOver = true;
    this.#wake();
  }

  async *all(): AsyncIterable<ClientFrame> {
    for (;;) {
      const frame = this.#waiting.shift();
      if (frame !== undefined) yield frame;
      else if (this.#isOver) return;
      else
        await new Promise<void>((wake) => {
          this.#wake = wake;
        });
    }
  }
}
