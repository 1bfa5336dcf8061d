/**
 * Small JSON notifications between nodes, sent as gRPC calls on the node port. Connections stay open, because
 * checkpoints are announced every second. Older versions reject the method without logging anything.
 */
import {
  Client,
  type ChannelCredentials,
  type ChannelOptions,
  type Server,
  type ServerUnaryCall,
  type sendUnaryData,
} from '@grpc/grpc-js';
import { isUnknownMethod } from './admin-wire.ts';

export type Notice =
  /** The sender was drained or undrained, or is shutting down. */
  | { readonly kind: 'gateway'; readonly from: number }
  /** The sender's run with this name has durably reached the checkpoint (run-checkpoints.ts). */
  | {
      readonly kind: 'checkpoint';
      readonly from: number;
      readonly run: string;
      readonly checkpoint: number;
    };

const PATH = '/parley.broker.v1.LinkService/Notify';
const DEADLINE_MS = 1000;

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
  readonly #clients = new Map<string, Client>();

  constructor(channelOptions: ChannelOptions) {
    // A shared connection would make other calls to the node inherit this client's reconnection backoff.
    this.#channelOptions = { ...channelOptions, 'grpc.use_local_subchannel_pool': 1 };
  }

  /** Resolves to true if the node accepted the notice in time. Never rejects. */
  send(address: string, credentials: ChannelCredentials, notice: Notice): Promise<boolean> {
    const client =
      this.#clients.get(address) ?? new Client(address, credentials, this.#channelOptions);
    this.#clients.set(address, client);
    return new Promise((done) => {
      const deadline = { deadline: Date.now() + DEADLINE_MS };
      client.makeUnaryRequest(PATH, encode, decode, notice, deadline, (error, response) => {
        if (error !== null && !isUnknownMethod(error) && this.#clients.get(address) === client) {
          this.#clients.delete(address);
          client.close();
        }
        done(response === true);
      });
    });
  }

  /** Closes all connections. A later notice opens a new one. */
  disconnect(): void {
    for (const client of this.#clients.values()) client.close();
    this.#clients.clear();
  }
}

function parseNotice(request: unknown): Notice | undefined {
  if (typeof request !== 'object' || request === null) return undefined;
  const { kind, from, run, checkpoint }: Readonly<Record<string, unknown>> = { ...request };
  if (typeof from !== 'number') return undefined;
  if (kind === 'gateway') return { kind, from };
  if (kind === 'checkpoint' && typeof run === 'string' && typeof checkpoint === 'number')
    return { kind, from, run, checkpoint };
  return undefined;
}
