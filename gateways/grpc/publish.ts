/**
 * Implements Broker.Publish, which sends messages on behalf of users. Sends are proposed in request order, and each
 * receives exactly one response, in the same order. Once PUBLISH_IN_FLIGHT sends are pending or have responses that the
 * caller has not read, the stream is paused and HTTP/2 applies backpressure to the caller.
 */
import type { ServerDuplexStream } from '@grpc/grpc-js';
import type { Span } from '@opentelemetry/api';
import { ParleyError } from '../../core/errors.ts';
import type { PublishRequest } from '../../proto/gen/parley/broker/v1/broker_pb.ts';
import { parseAddress, type Address } from '../../api/methods/address.ts';
import { prepareSend, type SendRequest, toCommitResponse } from '../../api/messages/send.ts';
import { type Caller, type Commit, resolveCaller } from '../../api/methods/caller.ts';
import { startSpan, endSpan } from '../http/spans.ts';
import {
  readTraceparent,
  rejectStream,
  toPublishError,
  toRejection,
  RPC_ATTRIBUTES,
  type Received,
} from './grpc-calls.ts';
import type { TokenAccess } from '../../api/roles/authorize.ts';
import type { BackendAccess, SendNames } from '../../api/runtime/backend-access.ts';
import { onDraining } from './open-streams.ts';
import { getPublishCost, type PublishResult } from './publish-codec.ts';
import { buildCommand, type PublishDependencies } from '../../api/runtime/service-send.ts';
import { BUILT_IN, type ApplicationId } from '../../core/rules/application.ts';
import type { ApplicationWork } from '../../api/admission/application-work.ts';
import { explainVeto } from '../../api/messages/send-checks.ts';
import type { TokenReach } from '../../api/messages/send-paths.ts';

const PUBLISH_IN_FLIGHT = 1024;
/** Sends that wait for a lookup keep their decoded content in memory, so their limit is lower. */
const UNPROPOSED_MAX = 128;
const ROUTES_MAX = 1024;
const SPAN_NAME = 'parley.broker.v1.BrokerService/Publish';

type PublishStream = ServerDuplexStream<Received<PublishRequest>, PublishResult>;

export interface PublishOptions extends PublishDependencies {
  readonly access: Pick<
    BackendAccess,
    'allowsSend' | 'allowsFiles' | 'resolveSend' | 'hasConversation'
  >;
  readonly work?: ApplicationWork;
  /** Returns undefined if the application has no rate limit. */
  readonly countApplication?: (application: ApplicationId) => Promise<void> | undefined;
}

/** The parsed form of a request's `as` and `to`. */
interface Route {
  readonly to: string;
  readonly caller: Caller;
  readonly address: Address;
}

/** Holds as little as possible, because the garbage collector copies every send in flight. */
class PendingSend {
  readonly span: Span;
  /** Set between the end of the lookups and the proposal. */
  command: Uint8Array | undefined;
  address: Address | undefined;
  /** The error that the command's veto stands for. */
  cause: ParleyError | undefined;
  result: PublishResult | undefined;
  /** Repeats a lookup once every earlier send has finished. */
  retry: (() => void) | undefined;

  constructor(span: Span) {
    this.span = span;
  }
}

export function publish(stream: PublishStream, deps: PublishOptions, token: TokenAccess): void {
  new PublishCall(stream, deps, token).start();
}

class PublishCall {
  readonly #stream: PublishStream;
  readonly #deps: PublishOptions & { readonly token: TokenReach };
  readonly #token: TokenAccess;
  /** Responses wait here until all earlier responses have been sent. */
  readonly #unanswered: PendingSend[] = [];
  /** Sends that are waiting for a lookup, plus any sends queued behind them. */
  readonly #unproposed: PendingSend[] = [];
  /** Each sender's latest route. Deriving the ID of a direct conversation takes a hash. */
  readonly #routes = new Map<string, Route>();
  /** Set while the stream is paused for the application's work budget. */
  #cancelWait: (() => void) | undefined;
  /** Set when the server stops. The stream ends with it once every accepted send has its response. */
  #drainError: ParleyError | undefined;
  #hasEnded = false;
  #hasFailed = false;

  constructor(stream: PublishStream, deps: PublishOptions, token: TokenAccess) {
    this.#stream = stream;
    const hasConversation = (conversation: Uint8Array): Promise<boolean> =>
      deps.access.hasConversation(token.application, conversation);
    // The `broker` scope, which this method requires, also permits Read.
    this.#deps = { ...deps, token: { canReadMessages: true, hasConversation } };
    this.#token = token;
  }

  start(): void {
    const stream = this.#stream;
    const traceparent = readTraceparent(stream.metadata);
    stream.on('data', (request: Received<PublishRequest>) => {
      if (this.#hasFailed || this.#drainError !== undefined) return;
      this.#accept(request, new PendingSend(startSpan(SPAN_NAME, traceparent, RPC_ATTRIBUTES)));
      if (this.#token.application !== BUILT_IN) this.#charge(request);
      if (this.#isFull()) stream.pause();
    });
    stream.on('close', () => this.#cancelWait?.());
    stream.on('drain', () => this.#writeResponses());
    stream.on('end', () => {
      this.#hasEnded = true;
      this.#writeResponses();
    });
    onDraining(stream, (error) => {
      this.#drainError = error;
      this.#writeResponses();
    });
    // The caller has disconnected or its token was revoked. In-flight sends may still commit.
    stream.on('error', () => {
      this.#hasFailed = true;
    });
  }

  #charge(request: Received<PublishRequest>): void {
    const { work } = this.#deps;
    const { application } = this.#token;
    work?.chargeApplication(application, getPublishCost(request));
    if (work?.isInDebt(application) !== true) return;
    this.#cancelWait ??= work.enqueue(application, () => {
      this.#cancelWait = undefined;
      this.#writeResponses();
    });
  }

  #accept(request: Received<PublishRequest>, pending: PendingSend): void {
    this.#unanswered.push(pending);
    this.#unproposed.push(pending);
    const counted = this.#deps.countApplication?.(this.#token.application);
    if (counted === undefined) return this.#begin(request, pending);
    counted.then(
      () => this.#begin(request, pending),
      (error: unknown) => this.#onPrepared(pending, toRejection(error)),
    );
  }

  #begin(request: Received<PublishRequest>, pending: PendingSend): void {
    try {
      if (request instanceof ParleyError) throw request;
      if (request.send === undefined)
        throw new ParleyError('BAD_FIELD', 'send is required', { field: 'send' });
      const { as, send, sender, conversation, recipient } = request;
      const hasReferences = sender !== '' || conversation !== '' || recipient !== '';
      const route = hasReferences ? undefined : this.#resolveRoute(as, send);
      const { application } = this.#token;
      if (route && this.#deps.access.allowsSend(application, route.caller.user, route.address))
        this.#prepare(send, route, pending, false);
      else this.#resolveNames({ ...request, to: send.to }, send, pending);
    } catch (error) {
      this.#onPrepared(pending, toRejection(error));
    }
  }

  #resolveNames(names: SendNames, send: SendRequest, pending: PendingSend): void {
    const isFirst = this.#unanswered[0] === pending;
    this.#deps.access
      .resolveSend(this.#token.application, names)
      .then(({ as, to, isStaff }) =>
        this.#prepare(send, this.#resolveRoute(as, { to }), pending, isStaff),
      )
      .catch((thrown: unknown) => {
        const error = toRejection(thrown);
        if (isFirst || error.reason !== 'CONVERSATION_UNKNOWN')
          return this.#onPrepared(pending, error);
        // An earlier send may create the DM.
        pending.retry = () => {
          pending.retry = undefined;
          this.#resolveNames(names, send, pending);
        };
        this.#writeResponses();
      });
  }

  #prepare(
    request: SendRequest,
    { caller, address }: Route,
    pending: PendingSend,
    isStaff: boolean,
  ): void {
    pending.address = address;
    const send = prepareSend(request, caller, this.#deps.surroundings, address);
    if (send.commit !== undefined)
      throw new ParleyError(
        'ENCRYPTION_MISMATCH',
        'services have no encryption keys and cannot send MLS commits',
      );
    const done = (outcome: Uint8Array | ParleyError, cause?: ParleyError): void => {
      pending.cause = cause;
      this.#onPrepared(pending, outcome);
    };
    if (send.mediaIds.length === 0) return buildCommand(send, caller, this.#deps, done);
    // A staff member's uploads belong to the workspace.
    if (isStaff) return done(send.command('MEDIA_UNKNOWN'));
    this.#deps.access
      .allowsFiles(this.#token.application, caller.userId, send.mediaIds)
      .then((isAllowed) =>
        isAllowed
          ? buildCommand(send, caller, this.#deps, done)
          : done(send.command('MEDIA_UNKNOWN')),
      )
      .catch((error: unknown) => done(toRejection(error)));
  }

  #resolveRoute(as: string, { to }: { readonly to: string }): Route {
    const latest = this.#routes.get(as);
    if (latest?.to === to) return latest;
    const caller = latest?.caller ?? resolveCaller(as, this.#token.scopes);
    const route = { to, caller, address: parseAddress(to, caller.user, 'to') };
    if (this.#routes.size >= ROUTES_MAX) this.#routes.clear();
    this.#routes.set(as, route);
    return route;
  }

  /** Proposes every send that no longer waits for a lookup or for an earlier send. */
  #onPrepared(pending: PendingSend, outcome: Uint8Array | ParleyError): void {
    if (outcome instanceof ParleyError) rejectSend(pending, outcome);
    else pending.command = outcome;
    for (let next = this.#unproposed[0]; next !== undefined; next = this.#unproposed[0]) {
      if (next.command === undefined && next.result === undefined) break;
      this.#unproposed.shift();
      this.#propose(next);
    }
    this.#writeResponses();
  }

  #propose(pending: PendingSend): void {
    const { command, address } = pending;
    if (command === undefined || address === undefined) return;
    pending.command = undefined;
    this.#deps.stores.command(command, (outcome) => {
      if (outcome instanceof ParleyError) rejectSend(pending, explainVeto(outcome, pending.cause));
      else commitSend(pending, outcome, address);
      this.#writeResponses();
    });
  }

  #writeResponses(): void {
    if (this.#hasFailed) return;
    const stream = this.#stream;
    let isWritable = !stream.writableNeedDrain;
    while (isWritable && this.#unanswered[0]?.result !== undefined)
      isWritable = stream.write(this.#unanswered.shift()?.result ?? {});
    this.#unanswered[0]?.retry?.();
    if (isWritable && !this.#isFull()) stream.resume();
    if (this.#unanswered.length > 0) return;
    if (this.#drainError !== undefined) rejectStream(stream, this.#drainError);
    else if (this.#hasEnded) stream.end();
  }

  #isFull(): boolean {
    return (
      this.#cancelWait !== undefined ||
      this.#unanswered.length >= PUBLISH_IN_FLIGHT ||
      this.#unproposed.length >= UNPROPOSED_MAX
    );
  }
}

function rejectSend(pending: PendingSend, error: ParleyError): void {
  endSpan(pending.span, error);
  pending.result = toPublishError(error);
}

function commitSend(pending: PendingSend, commit: Commit, address: Address): void {
  endSpan(pending.span, undefined);
  pending.result = { commit: toCommitResponse(commit, address) };
}
