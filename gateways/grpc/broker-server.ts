/**
 * The broker.v1 server for internal services, built on grpc-js. It provides Publish, Subscribe, Read, reflection and
 * health checks. Every call carries an opaque service token with the `broker` scope. Publish also requires `act_as`.
 */
import type { EventEmitter } from 'node:events';
import {
  Server,
  ServerCredentials,
  type Metadata,
  type sendUnaryData,
  type ServerUnaryCall,
} from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';
import { ReflectionService } from '@grpc/reflection';
import { HealthImplementation } from 'grpc-health-check';
import { NO_ID } from '../../core/command.ts';
import { ParleyError } from '../../core/errors.ts';
import { parseId } from '../../core/ids.ts';
import { counter, gauge, type Metered, type MetricSample } from '../../core/observe.ts';
import { QUERY } from '../../core/query.ts';
import { getCodec, type Fields } from '../../proto/codec.ts';
import type { ReadRequest, ReadResponse } from '../../proto/gen/parley/broker/v1/broker_pb.ts';
import {
  ListRowsRequestSchema,
  ListRowsResponseSchema,
} from '../../proto/gen/parley/client/v1/messages_pb.ts';
import {
  BROKER_SERVICE,
  readTraceparent,
  toRejection,
  RPC_ATTRIBUTES,
  rejectStream,
  toServiceError,
  type Received,
} from './grpc-calls.ts';
import { ClientAddresses } from '../client-addresses.ts';
import { formatAddress, listenError } from '../listen.ts';
import { startSpan, endSpan } from '../spans.ts';
import type { TokenAttempts } from '../token-attempts.ts';
import { publish, type PublishDependencies } from './publish.ts';
import type { Subscriptions } from './subscribe.ts';
import { TokenStreams } from './token-streams.ts';

const MESSAGE_BYTES_MAX = 1024 * 1024;
const KEEPALIVE_TIMEOUT_MS = 10_000;
const SHUTDOWN_MS = 2000;
/**
 * Tokens are rechecked at this interval, so that a revoked token stops working everywhere within 2 s, including on open
 * streams.
 */
const TOKENS_CHECKED_MS = 1000;
const SERVICE_NAME = 'parley.broker.v1.BrokerService';

export interface BrokerServerOptions extends PublishDependencies {
  readonly subscriptions: Subscriptions;
  /** Returns the token's scopes, or rejects with TOKEN_INVALID. */
  readonly getScopes: (token: string) => Promise<readonly string[]>;
  readonly tokens: TokenAttempts;
  readonly host: string;
  readonly port: number;
  /**
   * The interval between keepalive pings. Load balancers silently drop idle connections (after 60 s on AWS), so the
   * pings either keep a subscription open or detect that it has been dropped.
   */
  readonly keepaliveMs: number;
  /** The directory that contains the .proto files, used for reflection. */
  readonly protoDir: string;
}

interface Call {
  readonly metadata: Metadata;
  getPeer(): string;
}

export class BrokerServer implements Metered {
  readonly #options: BrokerServerOptions;
  readonly #server: Server;
  readonly #health = new HealthImplementation({ '': 'SERVING', [SERVICE_NAME]: 'SERVING' });
  readonly #addresses = new ClientAddresses([]);
  #calls = 0;
  readonly #streams = new TokenStreams((token, needed) => this.#checkToken(token, needed));
  #tokensTimer: NodeJS.Timeout | undefined;

  constructor(options: BrokerServerOptions) {
    this.#options = options;
    this.#server = new Server({
      'grpc.max_receive_message_length': MESSAGE_BYTES_MAX,
      'grpc.max_concurrent_streams': 10_000,
      'grpc.keepalive_time_ms': options.keepaliveMs,
      'grpc.keepalive_timeout_ms': KEEPALIVE_TIMEOUT_MS,
    });
  }

  /** Returns the listening port. Rejects with BACKEND_UNAVAILABLE if the port is in use. */
  async start(): Promise<number> {
    this.#server.addService(BROKER_SERVICE, {
      Publish: (stream: Parameters<typeof publish>[0]) =>
        this.#openStream(stream, ['broker', 'act_as'], (scopes) =>
          publish(stream, this.#options, scopes),
        ),
      Subscribe: (stream: Parameters<Subscriptions['open']>[0]) =>
        this.#openStream(stream, ['broker'], () => this.#options.subscriptions.open(stream)),
      Read: (
        call: ServerUnaryCall<Received<ReadRequest>, Fields<ReadResponse>>,
        done: sendUnaryData<Fields<ReadResponse>>,
      ) =>
        this.#admit(call, ['broker'], (error) =>
          error === undefined ? this.#read(call, done) : done(toServiceError(error)),
        ),
    });
    this.#tokensTimer = setInterval(() => void this.#streams.check(), TOKENS_CHECKED_MS).unref();
    this.#health.addToServer(this.#server);
    const definition = loadSync('parley/broker/v1/broker.proto', {
      includeDirs: [this.#options.protoDir],
    });
    new ReflectionService(definition).addToServer(this.#server);
    const { host, port } = this.#options;
    return new Promise((done, fail) => {
      this.#server.bindAsync(
        formatAddress(host, port),
        ServerCredentials.createInsecure(),
        (error, bound) => {
          if (error === null) done(bound);
          else
            fail(
              listenError({
                what: 'gRPC',
                host,
                port,
                hostSetting: 'PARLEY_GRPC_HOST',
                portSetting: 'PARLEY_GRPC_PORT',
                code: extractErrorCode(error.message),
              }),
            );
        },
      );
    });
  }

  /** Rejects new calls and gives running calls a short time to finish. */
  async stop(): Promise<void> {
    this.#health.setStatus('', 'NOT_SERVING');
    this.#health.setStatus(SERVICE_NAME, 'NOT_SERVING');
    clearInterval(this.#tokensTimer);
    const closed = new Promise<void>((done) => this.#server.tryShutdown(() => done()));
    const late = setTimeout(() => this.#server.forceShutdown(), SHUTDOWN_MS);
    await closed;
    clearTimeout(late);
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

  #openStream(
    stream: EventEmitter & Call,
    needed: readonly string[],
    begin: (scopes: readonly string[]) => void,
  ): void {
    this.#admit(stream, needed, (error, scopes) => {
      if (error !== undefined) return rejectStream(stream, error);
      this.#streams.add(stream, readToken(stream.metadata), needed);
      begin(scopes);
    });
  }

  #admit(
    call: Call,
    needed: readonly string[],
    done: (error: ParleyError | undefined, scopes: readonly string[]) => void,
  ): void {
    this.#calls++;
    // The library formats the peer as host:port, without brackets around an IPv6 address.
    const address = this.#addresses.resolve(call.getPeer().replace(/:\d+$/, ''), '');
    const attempt = { token: readToken(call.metadata), address };
    this.#options.tokens
      .verify(attempt, (token) => this.#requireScopes(token, needed))
      .then(
        (scopes) => done(undefined, scopes),
        (error: unknown) => done(toRejection(error), []),
      );
  }

  /** Returns undefined if the token is valid and has the required scopes. */
  #checkToken(token: string, needed: readonly string[]): Promise<ParleyError | undefined> {
    return this.#requireScopes(token, needed).then(() => undefined, toRejection);
  }

  /** Returns all of the token's scopes. Rejects a token that is invalid or lacks a required scope. */
  async #requireScopes(token: string, needed: readonly string[]): Promise<readonly string[]> {
    if (token === '')
      throw new ParleyError(
        'TOKEN_INVALID',
        'a service token is required: send the metadata authorization: Bearer <service token>',
      );
    const scopes = await this.#options.getScopes(token);
    const missing = needed.find((scope) => !scopes.includes(scope));
    if (missing === undefined) return scopes;
    throw new ParleyError('SCOPE_REQUIRED', `the token is missing the required scope ${missing}`, {
      scope: missing,
    });
  }

  #read(
    { request, metadata }: ServerUnaryCall<Received<ReadRequest>, Fields<ReadResponse>>,
    done: sendUnaryData<Fields<ReadResponse>>,
  ): void {
    const span = startSpan(`${SERVICE_NAME}/Read`, readTraceparent(metadata), RPC_ATTRIBUTES);
    const refuse = (error: ParleyError): void => {
      endSpan(span, error);
      done(toServiceError(error));
    };
    try {
      if (request instanceof ParleyError) throw request;
      const { conversationId, cursor, limit } = request;
      const key = parseId('cnv', conversationId, 'conversationId');
      const bytes = getCodec(ListRowsRequestSchema).encode({ conversationId, cursor, limit });
      this.#options.stores.query(
        { number: QUERY['Messages.ListRows'], key, user: NO_ID, device: NO_ID },
        bytes,
        (outcome) => {
          if (outcome instanceof ParleyError) return refuse(outcome);
          endSpan(span, undefined);
          done(null, getCodec(ListRowsResponseSchema).decode(outcome.bytes));
        },
      );
    } catch (error) {
      refuse(toRejection(error));
    }
  }
}

/** Extracts the system error code, which the library exposes only inside the message. Returns undefined if there is none. */
function extractErrorCode(message: string): string | undefined {
  if (message.startsWith('Name resolution failed')) return 'ENOTFOUND';
  return /\bE[A-Z]{3,}\b/.exec(message)?.[0];
}

/** Returns the call's token, or '' if there is none. */
function readToken(metadata: Metadata): string {
  const [header] = metadata.get('authorization');
  const [, token = ''] =
    (typeof header === 'string' ? /^Bearer (\S+)$/i.exec(header) : undefined) ?? [];
  return token;
}
