/** A follower's link to the leader. It matches responses to requests, and detects a leader that is frozen. */
import type { HostPort } from '../host.ts';
import { ClientError, toClientError } from '../protocol/errors.ts';
import type { LeaderApi } from './leader-api.ts';
import type { LeaderMessage, Port, TabFocus } from './tab-messages.ts';

const PING_MS = 1_000;
const HIDDEN_PING_MS = 10_000;
/** Pings are counted instead of time, because all tabs are silent while the device sleeps. */
const MISSED_PINGS_MAX = 4;
/** A starting tab shows nothing while it waits, so it gives up sooner. */
const MISSED_FIRST_PINGS_MAX = 2;
const REQUESTS_MAX = 2_000;

type Requests = LeaderApi & { elect(key: string, priority: number): boolean };

interface PendingRequest {
  resolve(result: never): void;
  reject(error: ClientError): void;
}

export class LeaderLink {
  /** The leader's fence, or 0 while there is no leader. */
  term = 0;
  focus: TabFocus | undefined;
  readonly #host: HostPort;
  readonly #port: Port;
  readonly #onSilent: () => void;
  readonly #pending = new Map<number, PendingRequest>();
  #nextId = 1;
  #missed = 0;
  #missedMax = MISSED_FIRST_PINGS_MAX;
  #cancelPing: (() => void) | undefined;

  constructor(host: HostPort, port: Port, onSilent: () => void) {
    this.#host = host;
    this.#port = port;
    this.#onSilent = onSilent;
  }

  /** Pings now and then periodically. A leader responds with a snapshot if the ping has another leader's term. */
  ping(): void {
    this.#cancelPing?.();
    this.#port.post({ is: 'ping', focus: this.focus }, this.term);
    const isIdle = this.#missed === 0 && this.term > 0 && this.#host.isHidden?.() === true;
    // The jitter keeps several followers from taking over at once.
    const delayMs = (isIdle ? HIDDEN_PING_MS : PING_MS) * (1 + this.#host.random() / 4);
    this.#cancelPing = this.#host.after(delayMs, () => {
      this.#missed += 1;
      if (this.#missed < this.#missedMax) return this.ping();
      this.#missed = 0;
      this.#onSilent();
    });
  }

  onHeard(): void {
    this.#missed = 0;
  }

  /** Fails the requests to the previous leader. */
  setTerm(term: number): void {
    this.term = term;
    if (term > 0) this.#missedMax = MISSED_PINGS_MAX;
    for (const request of this.#pending.values()) request.reject(noLeaderError());
    this.#pending.clear();
  }

  stop(): void {
    this.#cancelPing?.();
    this.#missed = 0;
    this.setTerm(0);
  }

  request<M extends keyof Requests>(
    method: M,
    ...args: Parameters<Requests[M]>
  ): Promise<Awaited<ReturnType<Requests[M]>>> {
    return new Promise((resolve, reject) => {
      if (this.term === 0) return reject(noLeaderError());
      if (this.#pending.size >= REQUESTS_MAX)
        return reject(new ClientError('OVERLOADED', 'too many calls'));
      const id = this.#nextId++;
      this.#port.post({ is: 'request', id, method, args }, this.term);
      this.#pending.set(id, { resolve, reject });
    });
  }

  /** Like `request`, for operations that are repeated anyway if the leader changes. */
  send<M extends keyof Requests>(method: M, ...args: Parameters<Requests[M]>): void {
    this.request(method, ...args).catch(() => undefined);
  }

  onResponse({ tab, id, result, error }: Extract<LeaderMessage, { is: 'response' }>): void {
    if (tab !== this.#port.tab) return;
    const request = this.#pending.get(id);
    this.#pending.delete(id);
    if (error === undefined) request?.resolve(result as never);
    else request?.reject(toClientError(error));
  }
}

function noLeaderError(): ClientError {
  return new ClientError('BACKEND_UNAVAILABLE', 'another tab is taking over: try again');
}
