/**
 * Serves the API over Connect, gRPC and gRPC-Web on the edge port, for clients generated from proto/.
 * @connectrpc/connect implements the protocols, and the methods are the same as in REST and the live protocol.
 */
import type { Message } from '@bufbuild/protobuf';
import type { GenMessage } from '@bufbuild/protobuf/codegenv2';
import {
  createConnectRouter,
  createContextValues,
  type ConnectError,
  type ConnectRouterOptions,
  type HandlerContext,
} from '@connectrpc/connect';
import { compressionGzip } from '@connectrpc/connect-node';
import type {
  UniversalHandler,
  UniversalServerRequest,
  UniversalServerResponse,
} from '@connectrpc/connect/protocol';
import { ParleyError, type Reason } from '../../core/errors.ts';
import { invariant } from '../../core/invariant.ts';
import type { Logger } from '../../core/observe.ts';
import { codecOf } from '../../proto/codec.ts';
import type { Admission } from '../http/admission.ts';
import {
  headerOf,
  type HttpExchange,
  type HttpResponse,
  type HttpService,
} from '../http/exchange.ts';
import { HttpRefusal } from '../http/refusal.ts';
import type { OperatorPort } from '../ports.ts';
import type { Surroundings } from '../api/contract.ts';
import { FRAME_BYTES_MAX } from '../api/limits.ts';
import type { RoutineRunner } from '../routine-runner.ts';
import type { Sessions } from '../sessions/sessions.ts';
import { UnaryCalls } from '../unary-calls.ts';
import { JSON_OPTIONS, JSON_TEXT, PROTOBUF, type Encoding } from './carried-messages.ts';
import { operatorMethods } from './operator-methods.ts';
import { Passage } from './passage.ts';
import type { ServedCall, ServedMethod } from './served-method.ts';
import { sessionMethods } from './session-methods.ts';
import { topicMethods } from './topic-methods.ts';
import { unaryMethods } from './unary-methods.ts';

interface ConnectOptions {
  readonly runner: RoutineRunner;
  readonly surroundings: Surroundings;
  readonly admission: Admission;
  readonly sessions: Sessions;
  readonly operators: OperatorPort;
  readonly log: Logger;
  /** Called for each error that the edge does not send itself. If omitted, these errors are not counted. */
  readonly refused?: (reason: Reason) => void;
}

/** The handlers for one path. */
interface Served {
  readonly method: ServedMethod;
  readonly json: UniversalHandler;
  readonly protobuf: UniversalHandler;
}

export class ConnectService implements HttpService {
  readonly #options: ConnectOptions;
  readonly #served = new Map<string, Served>();

  constructor(options: ConnectOptions) {
    this.#options = options;
    const calls = new UnaryCalls(options.runner, options.surroundings);
    const methods = [
      ...unaryMethods(calls),
      ...sessionMethods(options.sessions),
      ...topicMethods(calls),
      ...operatorMethods(options.operators),
    ];
    for (const method of methods) {
      const json = this.#handler(method, JSON_TEXT);
      const protobuf = this.#handler(method, PROTOBUF);
      this.#served.set(json.requestPath, { method, json, protobuf });
    }
  }

  methods(path: string): readonly string[] {
    return this.#served.get(path)?.json.allowedMethods ?? [];
  }

  route(path: string): string {
    return path;
  }

  async answer(exchange: HttpExchange): Promise<HttpResponse> {
    const served = this.#served.get(exchange.request.path);
    invariant(served !== undefined, 'connect.path-announced', { path: exchange.request.path });
    const { method } = served;
    const passage = new Passage(exchange);
    const handler = passage.isJson ? served.json : served.protobuf;
    judgeForm(exchange, handler);
    const isStream = method.kind === 'bidi_streaming';
    const body = isStream ? exchange.request.body : passage.body();
    let response = await handler(requestOf(passage, body));
    if (!passage.isReached && passage.refusal === undefined) {
      const fault = passage.fault(codecOf(method.descriptor.input as GenMessage<Message>));
      if (fault !== undefined) {
        passage.refuse(fault);
        response = await handler(requestOf(passage, NOTHING));
      }
    }
    const { refusal } = passage;
    // The edge sends the error, as it does for REST.
    if (refusal !== undefined && passage.isPlain) throw refusal;
    return responseOf(response, passage);
  }

  #handler(method: ServedMethod, encoding: Encoding): UniversalHandler {
    const types = { input: encoding.type, output: encoding.type };
    const router = createConnectRouter(this.#routerOptions());
    const { descriptor } = method;
    const callOf = (context: HandlerContext): ServedCall => {
      const passage = passageOf(context);
      passage.isReached = true;
      return { encoding, passage, signal: context.signal };
    };
    switch (method.kind) {
      case 'unary':
        router.rpc(
          { ...descriptor, ...types, methodKind: method.kind },
          async (request, context) => {
            const call = callOf(context);
            return inTime(method.answer(request, call), context).catch((error: unknown) => {
              throw this.#refuse(call, error);
            });
          },
        );
        break;
      case 'server_streaming':
        router.rpc({ ...descriptor, ...types, methodKind: method.kind }, (request, context) => {
          const call = callOf(context);
          return this.#refusing(call, method.answer(request, call));
        });
        break;
      case 'bidi_streaming':
        router.rpc({ ...descriptor, ...types, methodKind: method.kind }, (requests, context) => {
          const call = callOf(context);
          return this.#refusing(call, method.answer(requests, call));
        });
        break;
    }
    const [handler] = router.handlers;
    invariant(handler !== undefined, 'connect.handler-made', { name: descriptor.name });
    return handler;
  }

  async *#refusing(call: ServedCall, messages: AsyncIterable<Message>): AsyncIterable<Message> {
    try {
      yield* messages;
    } catch (error) {
      throw this.#refuse(call, error);
    }
  }

  /** Converts the error for the library. The edge logs the errors that it sends itself. */
  #refuse({ passage }: ServedCall, thrown: unknown): ConnectError {
    const error = passage.refuse(thrown);
    const { refusal, exchange } = passage;
    this.#count(passage);
    if (refusal?.reason === 'INVARIANT' && !passage.isPlain)
      this.#options.log.error('a request failed', {
        requestId: exchange.requestId,
        cause: String(refusal.cause),
      });
    return error;
  }

  #routerOptions(): ConnectRouterOptions {
    return {
      acceptCompression: [compressionGzip],
      // Responses are sent uncompressed, as in REST, because proxies compress them.
      compressMinBytes: Number.MAX_SAFE_INTEGER,
      readMaxBytes: FRAME_BYTES_MAX,
      jsonOptions: JSON_OPTIONS,
      requestGate: (context) => this.#admit(passageOf(context)),
    };
  }

  /** Runs before the body is read. */
  async #admit(passage: Passage): Promise<void> {
    const { exchange, refusal } = passage;
    if (refusal !== undefined) throw passage.refuse(refusal);
    const { admission } = this.#options;
    const admits = this.#served.get(exchange.request.path)?.method.admits;
    try {
      if (admits === 'all') admission.anybody(exchange);
      if (admits === 'services')
        passage.context = {
          address: exchange.address,
          ...(await admission.service(exchange)),
        };
      if (admits === 'signed-in')
        passage.context = {
          caller: await admission.signedIn(exchange),
          address: exchange.address,
        };
    } catch (error) {
      const refusal = passage.refuse(error);
      this.#count(passage);
      throw refusal;
    }
  }

  #count({ refusal, isPlain }: Passage): void {
    if (refusal !== undefined && !isPlain) this.#options.refused?.(refusal.reason);
  }
}

const NOTHING: AsyncIterable<Uint8Array> = {
  [Symbol.asyncIterator]: () => ({
    next: () => Promise.resolve({ done: true, value: undefined }),
  }),
};

function passageOf(context: HandlerContext): Passage {
  const passage = context.values.get(Passage.KEY);
  invariant(passage !== undefined, 'connect.passage-given', {});
  return passage;
}

/** Rejects requests that do not match any of the protocols. */
function judgeForm({ verb, request }: HttpExchange, handler: UniversalHandler): void {
  const type = headerOf(request, 'content-type');
  if (handler.method.methodKind === 'bidi_streaming' && request.httpVersion.startsWith('1.'))
    throw new HttpRefusal('PROTOCOL_UNSUPPORTED', 'bidirectional streaming requires HTTP/2', {
      status: 505,
    });
  if (verb === 'POST' && !handler.supportedContentType(type))
    throw new HttpRefusal(
      'MEDIA_TYPE',
      'Content-Type must be application/json, application/proto or application/grpc',
      { headers: { 'accept-post': 'application/json, application/proto, application/grpc' } },
    );
}

/** Rejects with DEADLINE once the client's timeout has expired. */
function inTime<T>(call: Promise<T>, { signal, timeoutMs }: HandlerContext): Promise<T> {
  if (timeoutMs() === undefined) return call;
  return new Promise((resolve, reject) => {
    const late = (): void => {
      reject(new ParleyError('DEADLINE', "the client's deadline was exceeded"));
    };
    if (signal.aborted) late();
    signal.addEventListener('abort', late, { once: true });
    call.then(resolve, reject);
  });
}

function requestOf(passage: Passage, body: AsyncIterable<Uint8Array>): UniversalServerRequest {
  const { request, verb } = passage.exchange;
  return {
    httpVersion: request.httpVersion,
    url: `http://parley${request.path}?${request.query.toString()}`,
    method: verb,
    header: new Headers(request.headers as Record<string, string>),
    body,
    signal: request.signal,
    contextValues: createContextValues().set(Passage.KEY, passage),
  };
}

async function responseOf(
  { status, header, body, trailer }: UniversalServerResponse,
  { isPlain }: Passage,
): Promise<HttpResponse> {
  const headers = Object.fromEntries(header ?? []);
  if (body === undefined) return { status, headers };
  if (isPlain) {
    const chunks: Uint8Array[] = [];
    for await (const chunk of body) chunks.push(chunk);
    return { status, headers, body: Buffer.concat(chunks) };
  }
  if (trailer === undefined) return { status, headers, body };
  return { status, headers, body, trailers: () => Object.fromEntries(trailer) };
}
