/**
 * Serves Publish, Subscribe and Read to internal services. Every call carries an opaque service token with the `broker`
 * scope. Publish also requires `act_as`.
 */
import type { EventEmitter } from 'node:events';
import type { DescService } from '@bufbuild/protobuf';
import type { Metadata, sendUnaryData, ServerUnaryCall } from '@grpc/grpc-js';
import { ParleyError } from '../../core/errors.ts';
import { counter, gauge, type Metered, type MetricSample } from '../../core/monitoring/observe.ts';
import type { Fields } from '../../proto/codec.ts';
import {
  BrokerService,
  type ReadRequest,
  type ReadResponse,
} from '../../proto/gen/parley/broker/v1/broker_pb.ts';
import type { Admission } from '../../api/admission/admission.ts';
import { METHOD_RULES, type MethodRule } from '../../api/methods/method-table.ts';
import { getAdmittedToken } from './call-admission.ts';
import {
  createMethodCodec,
  readToken,
  readTraceparent,
  toRejection,
  RPC_ATTRIBUTES,
  toServiceError,
  type GrpcService,
  type Received,
} from './grpc-calls.ts';
import { startSpan, endSpan } from '../http/spans.ts';
import { PUBLISH_CODEC } from './publish-codec.ts';
import { publish, type PublishOptions } from './publish.ts';
import type { BackendAccess } from '../../api/runtime/backend-access.ts';
import type { RowReader } from './read-rows.ts';
import type { Subscriptions } from './subscribe.ts';
import { TokenStreams } from './token-streams.ts';

/**
 * Tokens are rechecked at this interval, so that a revoked token stops working everywhere within 2 s, including on open
 * streams.
 */
const TOKENS_CHECKED_MS = 1000;
const SERVICE_NAME = BrokerService.typeName;

interface BrokerCallsOptions extends PublishOptions {
  readonly access: BackendAccess;
  readonly readRows: RowReader;
  readonly subscriptions: Subscriptions;
  readonly admission: Pick<Admission, 'recheck'>;
}

export class BrokerCalls implements GrpcService, Metered {
  readonly descriptor: DescService = BrokerService;
  readonly codecs: NonNullable<GrpcService['codecs']> = {
    Publish: PUBLISH_CODEC,
    Subscribe: createMethodCodec(BrokerService.method.subscribe),
    Read: createMethodCodec(BrokerService.method.read),
  };
  readonly handlers: GrpcService['handlers'] = {
    Publish: (stream: Parameters<typeof publish>[0]) => {
      this.#trackStream(stream, METHOD_RULES['Broker.Publish']);
      publish(stream, this.#options, getAdmittedToken(stream.metadata));
    },
    Subscribe: (stream: Parameters<Subscriptions['open']>[0]) => {
      this.#trackStream(stream, METHOD_RULES['Broker.Subscribe']);
      const { application } = getAdmittedToken(stream.metadata);
      const { subscriptions, access } = this.#options;
      subscriptions.open(stream, (one) => access.parseTarget(application, one, 'conversations'));
    },
    Read: (
      call: ServerUnaryCall<Received<ReadRequest>, Fields<ReadResponse>>,
      done: sendUnaryData<Fields<ReadResponse>>,
    ) => this.#read(call, done),
  };
  readonly #options: BrokerCallsOptions;
  #calls = 0;
  readonly #streams = new TokenStreams((token, rule) =>
    this.#options.admission.recheck(rule, token).then(() => undefined),
  );
  #tokensTimer: NodeJS.Timeout | undefined;

  constructor(options: BrokerCallsOptions) {
    this.#options = options;
  }

  start(): void {
    this.#tokensTimer ??= setInterval(() => void this.#streams.check(), TOKENS_CHECKED_MS).unref();
  }

  stop(): void {
    clearInterval(this.#tokensTimer);
  }

  metrics(): readonly MetricSample[] {
    return [
      counter('parley_broker_calls_total', 'Calls to broker.v1', this.#calls),
      gauge(
        'parley_broker_subscribed_conversations',
        'Conversations that services subscribe to',
        this.#options.subscriptions.count,
      ),
    ];
  }

  #trackStream(stream: EventEmitter & { readonly metadata: Metadata }, rule: MethodRule): void {
    this.#calls++;
    this.#streams.add(stream, readToken(stream.metadata), rule);
  }

  #read(
    { request, metadata }: ServerUnaryCall<Received<ReadRequest>, Fields<ReadResponse>>,
    done: sendUnaryData<Fields<ReadResponse>>,
  ): void {
    this.#calls++;
    const span = startSpan(`${SERVICE_NAME}/Read`, readTraceparent(metadata), RPC_ATTRIBUTES);
    const refuse = (error: ParleyError): void => {
      endSpan(span, error);
      done(toServiceError(error));
    };
    try {
      if (request instanceof ParleyError) throw request;
      const { application } = getAdmittedToken(metadata);
      const { access, readRows } = this.#options;
      const target = access.parseTarget(application, request, 'conversationId');
      readRows(target, { cursor: request.cursor, limit: request.limit }, (outcome) => {
        if (outcome instanceof ParleyError) return refuse(outcome);
        endSpan(span, undefined);
        done(null, outcome);
      });
    } catch (error) {
      refuse(toRejection(error));
    }
  }
}
