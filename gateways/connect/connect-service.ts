/**
 * Serves the API over Connect, gRPC and gRPC-Web on the HTTP port, for clients generated from proto/.
 * @connectrpc/connect implements the protocols. The methods are the same ones that are available over REST and the live
 * protocol.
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
import type {
  UniversalHandler,
  UniversalServerRequest,
  UniversalServerResponse,
} from '@connectrpc/connect/protocol';
import type { Timers } from '../../core/clock.ts';
import { ParleyError, type Reason } from '../../core/errors.ts';
import { invariant } from '../../core/invariant.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import { getCodec } from '../../proto/codec.ts';
import type { Admission } from '../../api/admission/admission.ts';
import {
  getHeader,
  type HttpExchange,
  type HttpResponse,
  type HttpService,
} from '../http/exchange.ts';
import { drainError } from '../http/drain-error.ts';
import { HttpError } from '../http/http-error.ts';
import type { OperatorPort } from '../../api/routines/ports.ts';
import type { GatewayContext } from '../../api/methods/contract.ts';
import type { RoutineRunner } from '../../api/runtime/routine-runner.ts';
import type { Sessions } from '../live/sessions/sessions.ts';
import {
  createStandardServices,
  isStandardMethod,
  type StandardServices,
} from '../http/standard-services/standard-services.ts';
import { UnaryCalls } from '../../api/runtime/unary-calls.ts';
import { getRule } from '../../api/codecs/methods.ts';
import { toPeer } from '../http/peer.ts';
import { JSON_OPTIONS, JSON_TEXT, PROTOBUF, type Encoding } from './message-encoding.ts';
import { guardBody, guardGzip, guardQuery } from './message-guard.ts';
import { createOperatorMethods } from './operator-methods.ts';
import { RequestState } from './request-state.ts';
import type { ServedCall, ServedMethod, ServedPolicy } from './served-method.ts';
import { createServerApiMethods } from './server-api-methods.ts';
import { createSessionMethods } from './session-methods.ts';
import { createStandardMethods } from './standard-methods.ts';
import { createTopicMethods } from './topic-methods.ts';
import { createUnaryMethods } from './unary-methods.ts';

interface ConnectOptions {
  readonly runner: RoutineRunner;
  readonly surroundings: GatewayContext;
  readonly admission: Admission;
  readonly sessions: Sessions;
  readonly operators: OperatorPort;
  /** Decides the result of gRPC health checks. */
  readonly isReady: () => boolean;
  readonly timers: Timers;
  readonly log: Logger;
  /** Called for each error that the router does not send itself. If omitted, these errors are not counted. */
  readonly onRejected?: (reason: Reason) => void;
}

/** The handlers for one path. */
interface PathHandlers {
  readonly method: ServedMethod;
  readonly json: UniversalHandler;
  readonly protobuf: UniversalHandler;
}

export class ConnectService implements HttpService {
  readonly #options: ConnectOptions;
  readonly #standard: StandardServices;
  readonly #methods = new Map<string, ServedMethod>();
  readonly #handlers = new Map<string, PathHandlers>();
  #draining = new AbortController();

  constructor(options: ConnectOptions) {
    this.#options = options;
    const calls = new UnaryCalls(options.runner, options.surroundings);
    const methods = [
      ...createUnaryMethods(calls),
      ...createSessionMethods(options.sessions),
      ...createTopicMethods(calls, () => this.#draining.signal),
      ...createOperatorMethods(options.operators),
      ...createServerApiMethods(options.admission),
    ];
    const services = methods.map(({ descriptor }) => descriptor.parent);
    this.#standard = createStandardServices({ ...options, services });
    const standard = createStandardMethods(this.#standard);
    for (const method of [...methods, ...standard])
      this.#methods.set(`/${method.descriptor.parent.typeName}/${method.descriptor.name}`, method);
  }

  /** Ends the streams that no session owns. A session's stream ends with its `close` frame. */
  endStreams(): void {
    this.#draining.abort(drainError());
    this.#draining = new AbortController();
  }

  /** Also ends the streams that open later. */
  stop(): void {
    this.#standard.health.stop();
    this.#draining.abort(drainError());
  }

  getMethods(path: string): readonly string[] {
    return this.#getHandlers(path)?.json.allowedMethods ?? [];
  }

  getRoute(path: string): string {
    return path;
  }

  async handle(exchange: HttpExchange): Promise<HttpResponse> {
    const served = this.#getHandlers(exchange.request.path);
    invariant(served !== undefined, 'connect.path-announced', { path: exchange.request.path });
    const { method } = served;
    const state = new RequestState(exchange, getPolicy(method).bytesMax);
    const handler = state.isJson ? served.json : served.protobuf;
    validateProtocol(exchange, handler);
    const isStream = method.kind === 'bidi_streaming';
    // The frames of a bidirectional stream are charged by their connection.
    if (!isStream && !isStandardMethod(method.descriptor))
      state.admission = this.#options.admission;
    const body = isStream ? exchange.request.body : state.readBody();
    let response = await handler(toUniversalRequest(state, guardBody(body, state, method)));
    if (!isStream && !state.isReached && state.refusal === undefined) {
      // The size after decompression is unknown, so an unreadable message is charged as the largest.
      const fault = state.meter(state.bytesMax, () =>
        state.diagnose(getCodec(method.descriptor.input as GenMessage<Message>)),
      );
      if (fault !== undefined) {
        state.reject(fault);
        response = await handler(toUniversalRequest(state, NOTHING));
      }
    }
    const { refusal: rejection } = state;
    // The router sends the error, as it does for REST.
    if (rejection !== undefined && state.isPlain) throw rejection;
    return toHttpResponse(response, state);
  }

  /** Handlers are created on first use, because all of them together take megabytes and most are never called. */
  #getHandlers(path: string): PathHandlers | undefined {
    const method = this.#methods.get(path);
    if (method !== undefined && !this.#handlers.has(path)) {
      const json = this.#createHandler(method, JSON_TEXT);
      this.#handlers.set(path, { method, json, protobuf: this.#createHandler(method, PROTOBUF) });
    }
    return this.#handlers.get(path);
  }

  #createHandler(method: ServedMethod, encoding: Encoding): UniversalHandler {
    const types = { input: encoding.type, output: encoding.type };
    const router = createConnectRouter(this.#routerOptions(method, encoding));
    const { descriptor } = method;
    const createCall = (context: HandlerContext): ServedCall => {
      const state = getRequestState(context);
      state.isReached = true;
      return {
        encoding,
        passage: state,
        signal: context.signal,
        responseHeader: context.responseHeader,
      };
    };
    switch (method.kind) {
      case 'unary':
        router.rpc(
          { ...descriptor, ...types, methodKind: method.kind },
          async (request, context) => {
            const call = createCall(context);
            return withDeadline(this.#runUnary(method, request, call), context).catch(
              (error: unknown) => {
                throw this.#reject(call, error);
              },
            );
          },
        );
        break;
      case 'server_streaming':
        router.rpc({ ...descriptor, ...types, methodKind: method.kind }, (request, context) => {
          const call = createCall(context);
          return this.#mapErrors(
            call,
            this.#meter(request, call, () => method.handle(request, call)),
          );
        });
        break;
      case 'bidi_streaming':
        router.rpc({ ...descriptor, ...types, methodKind: method.kind }, (requests, context) => {
          const call = createCall(context);
          return this.#mapErrors(call, method.handle(requests, call));
        });
        break;
    }
    const [handler] = router.handlers;
    invariant(handler !== undefined, 'connect.handler-made', { name: descriptor.name });
    return handler;
  }

  async #runUnary(
    method: ServedMethod & { readonly kind: 'unary' },
    request: Message,
    call: ServedCall,
  ): Promise<Message> {
    const { admission } = this.#options;
    const { context } = call.passage;
    const encoding: Encoding = {
      ...call.encoding,
      write: (codec, message) =>
        admission.meterResponse(context, () => call.encoding.write(codec, message)),
    };
    const response = await this.#meter(request, call, () =>
      method.handle(request, { ...call, encoding }),
    );
    if (getPolicy(method).rate !== 'none')
      admission.chargeResponse(context, encoding.measure(response));
    return response;
  }

  #meter<T>(request: Message, { passage: state, encoding }: ServedCall, handle: () => T): T {
    // message-guard.ts has already charged the size, unless the message was compressed.
    return state.meter(state.isMetered ? 0 : encoding.measure(request), handle);
  }

  async *#mapErrors(call: ServedCall, messages: AsyncIterable<Message>): AsyncIterable<Message> {
    try {
      yield* messages;
    } catch (error) {
      throw this.#reject(call, error);
    }
  }

  /** Converts the error to the library's format. Errors that the router sends itself are logged by the router. */
  #reject({ passage: state }: ServedCall, thrown: unknown): ConnectError {
    const error = state.reject(thrown);
    const { refusal: rejection, exchange } = state;
    this.#countRejection(state);
    if (rejection?.reason === 'INVARIANT' && !state.isPlain)
      this.#options.log.error('a request failed', {
        requestId: exchange.requestId,
        cause: String(rejection.cause),
      });
    return error;
  }

  #routerOptions(method: ServedMethod, encoding: Encoding): ConnectRouterOptions {
    return {
      acceptCompression: [guardGzip(encoding, method)],
      // As with REST, responses are sent uncompressed, and compression is left to proxies.
      compressMinBytes: Number.MAX_SAFE_INTEGER,
      readMaxBytes: getPolicy(method).bytesMax,
      jsonOptions: JSON_OPTIONS,
      requestGate: async (context) => {
        const state = getRequestState(context);
        await this.#admit(method, state);
        guardQuery(state, method);
      },
    };
  }

  /** Runs before the body is read. */
  async #admit(method: ServedMethod, state: RequestState): Promise<void> {
    const { exchange, refusal: rejection } = state;
    if (rejection !== undefined) throw state.reject(rejection);
    const { admission } = this.#options;
    try {
      state.context = await admission.admit(getPolicy(method), toPeer(exchange));
      if (isStandardMethod(method.descriptor))
        this.#standard.admit(method.descriptor, exchange.address, exchange.request);
    } catch (error) {
      const rejectionError = state.reject(error);
      this.#countRejection(state);
      throw rejectionError;
    }
  }

  #countRejection({ refusal: rejection, isPlain }: RequestState): void {
    if (rejection !== undefined && !isPlain) this.#options.onRejected?.(rejection.reason);
  }
}

const NOTHING: AsyncIterable<Uint8Array> = {
  [Symbol.asyncIterator]: () => ({
    next: () => Promise.resolve({ done: true, value: undefined }),
  }),
};

function getPolicy({ policy, descriptor }: ServedMethod): ServedPolicy {
  return policy ?? getRule(descriptor);
}

function getRequestState(context: HandlerContext): RequestState {
  const state = context.values.get(RequestState.KEY);
  invariant(state !== undefined, 'connect.passage-given', {});
  return state;
}

/** Rejects requests that do not match any of the protocols. */
function validateProtocol({ verb, request }: HttpExchange, handler: UniversalHandler): void {
  const type = getHeader(request, 'content-type');
  if (handler.method.methodKind === 'bidi_streaming' && request.httpVersion.startsWith('1.'))
    throw new HttpError('PROTOCOL_UNSUPPORTED', 'bidirectional streaming requires HTTP/2', {
      status: 505,
    });
  if (verb === 'POST' && !handler.supportedContentType(type))
    throw new HttpError(
      'MEDIA_TYPE',
      'Content-Type must be application/json, application/proto or application/grpc',
      { headers: { 'accept-post': 'application/json, application/proto, application/grpc' } },
    );
}

/** Rejects with DEADLINE once the client's timeout has expired. */
function withDeadline<T>(call: Promise<T>, { signal, timeoutMs }: HandlerContext): Promise<T> {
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

function toUniversalRequest(
  state: RequestState,
  body: AsyncIterable<Uint8Array>,
): UniversalServerRequest {
  const { request, verb } = state.exchange;
  const header = new Headers(request.headers as Record<string, string>);
  // The library would compare it with `body`, which omits a large message. `readBody` enforces the size limit.
  header.delete('content-length');
  return {
    httpVersion: request.httpVersion,
    url: `http://parley${request.path}?${request.query.toString()}`,
    method: verb,
    header,
    body,
    signal: request.signal,
    contextValues: createContextValues().set(RequestState.KEY, state),
  };
}

async function toHttpResponse(
  { status, header, body, trailer }: UniversalServerResponse,
  { isPlain, largeResponse }: RequestState,
): Promise<HttpResponse> {
  const headers = Object.fromEntries(header ?? []);
  if (largeResponse !== undefined && status === 200) {
    headers['content-length'] = String(largeResponse.length);
    return { status, headers, body: largeResponse };
  }
  if (body === undefined) return { status, headers };
  if (isPlain) {
    const chunks: Uint8Array[] = [];
    for await (const chunk of body) chunks.push(chunk);
    return { status, headers, body: Buffer.concat(chunks) };
  }
  if (trailer === undefined) return { status, headers, body };
  return { status, headers, body, trailers: () => Object.fromEntries(trailer) };
}
