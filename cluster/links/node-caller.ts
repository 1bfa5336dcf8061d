/**
 * Makes admin.v1 calls to other nodes. Every node polls some others every few seconds, and a TLS handshake for each poll
 * would keep the thread that also carries Raft traffic busy, so those calls reuse one connection per node.
 */
import { Client, type ChannelCredentials, type ChannelOptions } from '@grpc/grpc-js';
import type { ServiceError } from '@grpc/grpc-js';
import type { DescMethod } from '@bufbuild/protobuf';
import { ParleyError } from '../../core/errors.ts';
import { callMethod, isUnknownMethod } from './admin-wire.ts';
import { explainTlsError, FOREIGN } from './node-trust.ts';

const CALL_TIMEOUT_MS = 5000;
/** Allows for the other node having to wait for external services to time out. */
const CHECK_MS = 25_000;
/** A step may wait for the upload of a part to a bucket. */
const BACKUP_STEP_MS = 55_000;
/** Polls rotate through all nodes, which must not leave a connection to each node of a large cluster. */
const IDLE_MS_MAX = 120_000;
const CHECK_METHODS: ReadonlySet<string> = new Set([
  'CheckServices',
  'CheckHealth',
  'CheckFiles',
  'ListLosses',
  'GetNodeHealth',
]);
/** These methods are idempotent, so they are safe to repeat if a kept connection turns out to be broken. */
const POLLED_METHODS: ReadonlySet<string> = new Set([
  'GetNode',
  'FindDevices',
  'GetNodeHealth',
  'ListSettings',
  'ListLosses',
  'ReadStoreProbe',
  'ProbeDependencies',
  'GetBackupStatus',
  'StepBackup',
]);

interface NodeCall {
  readonly address: string;
  readonly credentials: ChannelCredentials;
  readonly method: DescMethod;
  readonly request: Uint8Array;
}

export class NodeCaller {
  readonly #channelOptions: ChannelOptions;
  /** For each address, a client whose last call succeeded. A client that is in use is not in this map. */
  readonly #idle = new Map<string, Client>();
  #generation = 0;

  constructor(channelOptions: ChannelOptions) {
    // A shared connection would make other calls to the node inherit a kept client's reconnection backoff.
    this.#channelOptions = {
      ...channelOptions,
      'grpc.use_local_subchannel_pool': 1,
      // An idle connection needs no pings, because a call that finds it broken is repeated.
      'grpc.keepalive_permit_without_calls': 0,
      'grpc.client_idle_timeout_ms': IDLE_MS_MAX,
    };
  }

  /** Rejects with the error that the node returned, or with a connection error. */
  async call(call: NodeCall): Promise<Uint8Array> {
    const { address, credentials, method } = call;
    const timeoutMs = getTimeoutMs(method);
    const untilMs = performance.now() + timeoutMs;
    const kept = POLLED_METHODS.has(method.name) ? this.#idle.get(address) : undefined;
    if (kept !== undefined) {
      this.#idle.delete(address);
      try {
        return await this.#callWith(kept, call, untilMs);
      } catch {
        // The new connection reports the error if it persists.
      }
    }
    return this.#callWith(new Client(address, credentials, this.#channelOptions), call, untilMs);
  }

  /** Closes the kept connections, and those in use once their calls end. A later call opens a new one. */
  disconnect(): void {
    this.#generation++;
    for (const client of this.#idle.values()) client.close();
    this.#idle.clear();
  }

  async #callWith(client: Client, call: NodeCall, untilMs: number): Promise<Uint8Array> {
    const { address, method, request } = call;
    const generation = this.#generation;
    const deadlineMs = Math.max(0, Math.ceil(untilMs - performance.now()));
    const noResponseError = (error: ServiceError | null): ParleyError => {
      const [cause, message] = describeFailure(error, address);
      return new ParleyError('SHARD_UNAVAILABLE', message, { cause }, { cause: error });
    };
    try {
      const response = await callMethod(client, method, request, { deadlineMs, noResponseError });
      const isWanted = POLLED_METHODS.has(method.name) && generation === this.#generation;
      if (isWanted && !this.#idle.has(address)) this.#idle.set(address, client);
      return response;
    } finally {
      if (this.#idle.get(address) !== client) client.close();
    }
  }
}

function getTimeoutMs({ name }: DescMethod): number {
  if (name === 'StepBackup') return BACKUP_STEP_MS;
  return CHECK_METHODS.has(name) ? CHECK_MS : CALL_TIMEOUT_MS;
}

/** The cause is a value of `ClusterNode.unreachable_reason`. */
function describeFailure(
  error: ServiceError | null,
  address: string,
): [cause: string, message: string] {
  if (isUnknownMethod(error)) return ['version', 'its version does not support admin requests'];
  const distrust = explainTlsError(error?.details ?? '');
  if (distrust === undefined) return ['no-response', `no response from ${address}`];
  return [distrust === FOREIGN ? 'untrusted' : 'certificate', distrust];
}
