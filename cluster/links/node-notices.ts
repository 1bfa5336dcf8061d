/** Small JSON notifications between nodes, sent as gRPC calls on the node port. Connections stay open for the next notice. */
import {
  Client,
  status,
  type ChannelCredentials,
  type ChannelOptions,
  type Server,
  type ServerUnaryCall,
  type sendUnaryData,
} from '@grpc/grpc-js';
import type { UserHint } from '../../core/wire/user-hint.ts';

export type Notice =
  /** The sender was drained or undrained, or is shutting down. */
  | { readonly kind: 'gateway'; readonly from: number }
  | ({ readonly kind: 'hint'; readonly from: number } & UserHint);

/** A node responds to this without doing anything, so it measures the cost of a call. */
export const EMPTY_NOTICE = { kind: 'empty' } as const;

const PATH = '/parley.broker.v1.LinkService/Notify';
const DEADLINE_MS = 1000;
/** An open connection costs a ping per second. */
const IDLE_MS_MAX = 30_000;
/** A connection survives this many timeouts in a row, because a new handshake would add to the load of a slow node. */
const TIMEOUTS_MAX = 8;

const encode = (value: unknown): Buffer => Buffer.from(JSON.stringify(value));
const decode = (bytes: Buffer): unknown => JSON.parse(bytes.toString());

/** `handle` resolves to true if the notice took effect. */
export function serveNotices(server: Server, handle: (notice: Notice) => Promise<boolean>): void {
  const onCall = (
    call: ServerUnaryCall<unknown, boolean>,
    respond: sendUnaryData<boolean>,
  ): void => {
    const notice = parseNotice(call.request);
    if (notice === undefined) return respond(null, false);
    handle(notice).then(
      (isAccepted) => respond(null, isAccepted),
      () => respond(null, false),
    );
  };
  server.register(PATH, onCall, encode, decode, 'unary');
}

export class NoticeSender {
  readonly #channelOptions: ChannelOptions;
  readonly #clients = new Map<string, { readonly client: Client; timeouts: number }>();

  constructor(channelOptions: ChannelOptions) {
    // A shared connection would make other calls to the node inherit this client's reconnection backoff.
    this.#channelOptions = {
      ...channelOptions,
      'grpc.use_local_subchannel_pool': 1,
      'grpc.client_idle_timeout_ms': IDLE_MS_MAX,
    };
  }

  /** Resolves to true if the node accepted the notice in time. Never rejects. */
  send(
    address: string,
    credentials: ChannelCredentials,
    notice: Notice | typeof EMPTY_NOTICE,
  ): Promise<boolean> {
    const open = this.#clients.get(address) ?? {
      client: new Client(address, credentials, this.#channelOptions),
      timeouts: 0,
    };
    this.#clients.set(address, open);
    const { client } = open;
    return new Promise((done) => {
      const deadline = { deadline: Date.now() + DEADLINE_MS };
      client.makeUnaryRequest(PATH, encode, decode, notice, deadline, (error, response) => {
        const isLate = error?.code === status.DEADLINE_EXCEEDED;
        open.timeouts = isLate ? open.timeouts + 1 : 0;
        const isBroken = isLate ? open.timeouts > TIMEOUTS_MAX : error !== null;
        if (isBroken && this.#clients.get(address) === open) {
          this.#clients.delete(address);
          client.close();
        }
        done(response === true);
      });
    });
  }

  /** Closes all connections. A later notice opens a new one. */
  disconnect(): void {
    for (const { client } of this.#clients.values()) client.close();
    this.#clients.clear();
  }
}

function parseNotice(request: unknown): Notice | undefined {
  if (typeof request !== 'object' || request === null) return undefined;
  const fields: Readonly<Record<string, unknown>> = { ...request };
  const { kind, from, userId, topic, data, deviceId, exceptDeviceId } = fields;
  if (typeof from !== 'number') return undefined;
  if (kind === 'gateway') return { kind, from };
  if (kind === 'hint' && typeof userId === 'string' && typeof topic === 'string')
    return {
      kind,
      from,
      userId,
      topic,
      ...(typeof exceptDeviceId === 'string' && { exceptDeviceId }),
      ...(typeof deviceId === 'string' && { deviceId }),
      ...(typeof data === 'string' && { data }),
    };
  return undefined;
}
