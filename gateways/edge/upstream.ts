/** An edge's stream to one node. It reconnects until it is stopped. */
import {
  Client,
  Metadata,
  status,
  type ChannelCredentials,
  type ServiceError,
} from '@grpc/grpc-js';
import type { Timer, Timers } from '../../core/clock.ts';
import { toErrorMessage } from '../../core/errors.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import { MIB } from '../../core/units.ts';
import { computeBackoffMs } from '../../core/portable/backoff.ts';
import {
  asBuffer,
  getBatchCost,
  Multiplexer,
  SESSIONS_PATH,
  STREAM_WINDOW_BYTES,
} from './multiplexer.ts';

interface UpstreamOptions {
  /** The node's gRPC port, as host:port. */
  readonly address: string;
  readonly token: string;
  /** Called for each attempt, so that renewed certificates are used. */
  readonly createCredentials: () => ChannelCredentials;
  readonly onConnected: () => void;
  readonly onTokenRejected: (problem: string) => void;
  readonly timers: Timers;
  readonly log: Logger;
}

export type UpstreamState = Pick<Upstream, 'stream' | 'isReady'>;

const IP_ADDRESS = /^(\[|[\d.]+:)/;
const RETRY_MS_MIN = 100;
const RETRY_MS_MAX = 2000;
/** Longer than a node waits for an unresponsive accounts database when it checks the token. */
const CONNECT_DEADLINE_MS = 30_000;
const CHANNEL_OPTIONS = {
  // An edge must notice a vanished node no later than its clients, or it would route them there again.
  'grpc.keepalive_time_ms': 1000,
  'grpc.keepalive_timeout_ms': 3000,
  'grpc.max_receive_message_length': 32 * MIB,
  // The default window of 64 KiB would limit all sessions together to 64 KiB per round trip.
  'grpc-node.flow_control_window': STREAM_WINDOW_BYTES,
  // A shared pool would carry the library's own backoff, of up to two minutes, into the next attempt.
  'grpc.use_local_subchannel_pool': 1,
  'grpc.service_config_disable_resolution': 1,
  'grpc.enable_http_proxy': 0,
  'grpc.enable_retries': 0,
  'grpc.enable_channelz': 0,
} as const;

export class Upstream {
  readonly #options: UpstreamOptions;
  #stream: Multiplexer | undefined;
  #isReady = false;
  /** Ends the current attempt or stream. */
  #disconnect: (() => void) | undefined;
  /** The deadline of the current attempt, or the start of the next. */
  #timer: Timer | undefined;
  #retries = 0;
  #loggedProblem = '';

  constructor(options: UpstreamOptions) {
    this.#options = options;
  }

  /** Undefined while the node is unreachable. */
  get stream(): Multiplexer | undefined {
    return this.#stream;
  }

  get isReady(): boolean {
    return this.#isReady;
  }

  start(): void {
    this.stop();
    try {
      this.#connect();
    } catch (error) {
      this.#retry(toErrorMessage(error));
    }
  }

  stop(): void {
    const disconnect = this.#disconnect;
    this.#timer?.cancel();
    this.#disconnect = undefined;
    this.#stream = undefined;
    this.#isReady = false;
    disconnect?.();
  }

  #connect(): void {
    const { address, token, createCredentials, onTokenRejected, timers } = this.#options;
    const metadata = new Metadata();
    metadata.set('authorization', `Bearer ${token}`);
    const client = new Client(`dns:${address}`, createCredentials(), {
      ...CHANNEL_OPTIONS,
      // The library would send an IP address as the TLS server name, which RFC 6066 §3 forbids and Node has deprecated.
      ...(IP_ADDRESS.test(address) && { 'grpc.ssl_target_name_override': 'parley-node' }),
    });
    const call = client.makeBidiStreamRequest(SESSIONS_PATH, asBuffer, asBuffer, metadata);
    const disconnect = (): void => {
      stream.stop();
      call.cancel();
      client.close();
    };
    const fail = (problem: string): void => {
      if (this.#disconnect === disconnect) this.#retry(problem);
    };
    const stream: Multiplexer = new Multiplexer({
      timers,
      write: (batch) => void call.write(batch, () => stream.onWritten(getBatchCost(batch))),
      onError: ({ message }) => fail(message),
      onStatus: (isReady) => this.#onStatus(stream, isReady),
    });
    this.#disconnect = disconnect;
    this.#timer = timers.after(CONNECT_DEADLINE_MS, () => fail('the node did not respond'));
    call.on('data', (batch: Buffer) => stream.receive(batch));
    call.on('end', () => fail('the node ended the stream'));
    call.on('error', ({ code, details }: ServiceError) => {
      if (code === status.UNAUTHENTICATED || code === status.PERMISSION_DENIED) {
        const problem = `${address} rejected PARLEY_EDGE_TOKEN (${details}); create a token on a node with "parley token create --name edge --scope edge"`;
        fail(problem);
        onTokenRejected(problem);
      } else if (code === status.UNIMPLEMENTED)
        fail('this port does not serve edges; use the PARLEY_GRPC_PORT of an up-to-date node');
      else fail(`${details}; check the node, PARLEY_EDGE_UPSTREAMS and the TLS settings`);
    });
  }

  #onStatus(stream: Multiplexer, isReady: boolean): void {
    const { address, log, onConnected } = this.#options;
    this.#isReady = isReady;
    if (this.#stream === stream) return;
    this.#timer?.cancel();
    this.#stream = stream;
    this.#retries = 0;
    this.#loggedProblem = '';
    log.info('connected to an upstream node', { address });
    onConnected();
  }

  #retry(problem: string): void {
    const { address, log, timers } = this.#options;
    this.stop();
    // The library's messages contain timestamps, which must not make a repeated problem look new.
    const kind = problem.replaceAll(/\d/g, '');
    if (kind !== this.#loggedProblem)
      log.warn('an upstream node is unavailable: retrying', { address, cause: problem });
    this.#loggedProblem = kind;
    const waitMs = computeBackoffMs(this.#retries++, RETRY_MS_MIN, RETRY_MS_MAX);
    this.#timer = timers.after(waitMs, () => this.start());
  }
}

/**
 * Spreads keys over the ready nodes. If no node is ready, uses any connected node, which can still serve some requests
 * and explain why it rejects the others. Skips congested streams.
 */
export function selectStream(
  upstreams: readonly UpstreamState[],
  key: number,
): Multiplexer | undefined {
  const ready = upstreams.filter(({ isReady }) => isReady);
  const usable = (ready.length > 0 ? ready : upstreams).filter(
    ({ stream }) => stream?.isCongested === false,
  );
  return usable[key % usable.length]?.stream;
}
