/**
 * Forwards requests for sessions on other gateways. A load balancer may route a client's request to any node, and a
 * node that does not host the session forwards the request transparently. One Link per target gateway is created on
 * demand. If the Link fails, pending polls return an empty response and their clients poll again. If the target gateway
 * no longer exists, the new poll is rejected immediately with the same error as for an ended session, so the client
 * opens a new session and resumes.
 */
import type { Timers } from '../../../core/clock.ts';
import { ParleyError } from '../../../core/errors.ts';
import type { Link } from '../../../core/wire/link.ts';
import { decodeError } from '../../../core/wire/link-payload.ts';
import { counter, gauge, type MetricSample } from '../../../core/monitoring/observe.ts';
import {
  RECORD,
  SlabWriter,
  forEachRecord,
  flagsAt,
  payloadAt,
  requestAt,
  type Slab,
} from '../../../core/wire/record.ts';
import { parseLocation, type GatewayLocation } from '../gateway-location.ts';
import type { FrameBatch } from './frame-buffer.ts';
import {
  SESSION_RESPONSE,
  SESSION_REQUEST,
  decodeFrames,
  encodePoll,
  encodeSubmit,
} from './forwarding-records.ts';
import {
  POLL_WAIT_MS_MAX,
  SUBMIT_WAIT_MS_MAX,
  unknownSessionError,
  type Poll,
  type ResponseReader,
  type SessionClaim,
} from './session-requests.ts';

interface ForwarderOptions {
  /** This gateway's location in the cluster. */
  readonly place: GatewayLocation;
  /** Creates a Link to another gateway. If that gateway does not exist, the Link closes shortly afterwards. */
  readonly connect: (location: GatewayLocation) => Link;
  readonly timers: Timers;
}

type Settle = (outcome: FrameBatch | ParleyError) => void;

interface PendingRequest {
  readonly settle: Settle;
  readonly reader: ForwardRequest['reader'];
  /** The fallback response if this gateway stops first or the Link fails. Set only for polls. */
  readonly instead: FrameBatch | undefined;
}

interface ForwardRequest {
  readonly flags: number;
  readonly payload: Uint8Array;
  readonly waitMs: number;
  readonly instead?: FrameBatch;
  readonly signal?: AbortSignal;
  /** The other gateway must be notified when the client has read its response. */
  readonly reader?: Pick<ResponseReader, 'onFinished'>;
}

/** The maximum number of in-flight requests per peer gateway. */
export const FORWARDED_MAX = 16_384;
/**
 * The maximum number of peer gateways to connect to. Clients can send session IDs that point to arbitrary locations,
 * and each location ties up a Link until that Link fails.
 */
const GATEWAYS_MAX = 8192;
/** Extra time allowed for a response on top of the request's wait time. */
const ANSWER_MS = 5_000;

export class SessionForwarder {
  readonly #options: ForwarderOptions;
  readonly #gateways = new Map<string, RemoteGateway>();
  #isStopped = false;
  #forwarded = 0;

  constructor(options: ForwarderOptions) {
    this.#options = options;
  }

  /** Whether the ID refers to a session on another gateway. */
  isRemote(connectionId: string): boolean {
    const place = parseLocation(connectionId);
    const { node, gateway } = this.#options.place;
    return place !== undefined && (place.node !== node || place.gateway !== gateway);
  }

  /** See `Sessions.poll`. If this gateway stops, the response is empty and the client polls another gateway. */
  poll(claim: SessionClaim, { after, waitMs, signal }: Poll): Promise<FrameBatch> {
    const nothing = { frames: [], last: after };
    if (this.#isStopped) return Promise.resolve(nothing);
    return this.#forward(claim, {
      flags: SESSION_REQUEST.poll,
      payload: encodePoll(claim, { after, waitMs }),
      waitMs: Math.min(Math.max(0, waitMs), POLL_WAIT_MS_MAX),
      instead: nothing,
      signal,
    });
  }

  /** See `Sessions.submit`. */
  async submit(
    claim: SessionClaim,
    frames: readonly unknown[],
    reader: Pick<ResponseReader, 'onFinished'>,
  ): Promise<readonly Buffer[]> {
    const answer = await this.#forward(claim, {
      flags: SESSION_REQUEST.submit,
      payload: encodeSubmit(claim, frames),
      waitMs: SUBMIT_WAIT_MS_MAX,
      reader,
    });
    return answer.frames;
  }

  /** Ends all polls. Pending submissions still receive their responses. */
  stop(): void {
    this.#isStopped = true;
    for (const gateway of this.#gateways.values()) gateway.stop();
  }

  metrics(): readonly MetricSample[] {
    const waiting = [...this.#gateways.values()].reduce((sum, { waiting: own }) => sum + own, 0);
    return [
      gauge(
        'parley_gateway_passed_on_waiting',
        'Forwarded client requests waiting for a response from another gateway',
        waiting,
      ),
      counter(
        'parley_gateway_passed_on_total',
        'Client requests forwarded to another gateway',
        this.#forwarded,
      ),
    ];
  }

  #forward({ connectionId }: SessionClaim, question: ForwardRequest): Promise<FrameBatch> {
    const place = parseLocation(connectionId);
    if (place === undefined) return Promise.reject(unknownSessionError());
    this.#forwarded++;
    const key = `${place.node}.${place.gateway}`;
    let gateway = this.#gateways.get(key);
    if (gateway === undefined) {
      if (this.#gateways.size >= GATEWAYS_MAX) return Promise.reject(unknownSessionError());
      const { connect, timers } = this.#options;
      gateway = new RemoteGateway(connect(place), timers, () => this.#gateways.delete(key));
      this.#gateways.set(key, gateway);
    }
    return gateway.request(question);
  }
}

class RemoteGateway {
  readonly #link: Link;
  readonly #writer: SlabWriter;
  readonly #timers: Timers;
  readonly #pending = new Map<number, PendingRequest>();
  #lastRequest = 0;
  #hasResponded = false;
  #isStopped = false;

  constructor(link: Link, timers: Timers, ended: () => void) {
    this.#link = link;
    this.#timers = timers;
    this.#writer = new SlabWriter(
      (slab) => link.send(slab),
      (flush) => timers.soon(flush),
    );
    link.listen({
      onSlab: (slab) => this.#onSlab(slab),
      onWritable: () => undefined,
      closed: () => {
        ended();
        // If the Link never worked, it will not work for the next poll either.
        for (const { settle, instead } of [...this.#pending.values()])
          settle((this.#hasResponded ? instead : undefined) ?? unknownSessionError());
      },
    });
  }

  get waiting(): number {
    return this.#pending.size;
  }

  request({
    flags,
    payload,
    waitMs,
    instead,
    signal,
    reader,
  }: ForwardRequest): Promise<FrameBatch> {
    if (this.#pending.size >= FORWARDED_MAX || !this.#link.isWritable)
      return Promise.reject(
        new ParleyError('OVERLOADED', 'the other node is overloaded', {}, { retryAfterMs: 1000 }),
      );
    this.#lastRequest = (this.#lastRequest % 0xffffffff) + 1;
    const request = this.#lastRequest;
    return new Promise((resolve, reject) => {
      const leave = (): void => {
        this.#notify(SESSION_REQUEST.leave, request);
        settle(new ParleyError('CANCELED', 'the client disconnected'));
      };
      const late = this.#timers.after(waitMs + ANSWER_MS, () =>
        settle(new ParleyError('DEADLINE', 'the other node did not respond in time')),
      );
      const settle: Settle = (outcome) => {
        if (!this.#pending.delete(request)) return;
        late.cancel();
        signal?.removeEventListener('abort', leave);
        if (outcome instanceof ParleyError) reject(outcome);
        else resolve(outcome);
        this.#closeIfDone();
      };
      this.#pending.set(request, { settle, reader, instead });
      this.#writer.write({ kind: RECORD.sessionAsk, flags, request }, payload);
      if (signal?.aborted === true) leave();
      else signal?.addEventListener('abort', leave, { once: true });
    });
  }

  stop(): void {
    this.#isStopped = true;
    for (const { settle, instead } of [...this.#pending.values()])
      if (instead !== undefined) settle(instead);
    this.#closeIfDone();
  }

  #closeIfDone(): void {
    if (this.#isStopped && this.#pending.size === 0) this.#link.close();
  }

  #notify(flags: number, request: number): void {
    this.#writer.write({ kind: RECORD.sessionAsk, flags, request }, NOTHING);
  }

  #onSlab(slab: Slab): void {
    this.#hasResponded = true;
    forEachRecord(slab, (at) => {
      const request = requestAt(slab, at);
      const pending = this.#pending.get(request);
      // The response arrived too late to be delivered to the client.
      if (pending === undefined) return this.#notify(SESSION_REQUEST.taken, request);
      pending.reader?.onFinished(() => this.#notify(SESSION_REQUEST.taken, request));
      // Copy the payload, because the slab is reused and the frames are sent to the client later.
      const payload = payloadAt(slab, at).slice();
      const isRefused = flagsAt(slab, at) === SESSION_RESPONSE.refusal;
      pending.settle(isRefused ? decodeError(payload) : decodeFrames(payload));
    });
    if (!this.#writer.recycle(slab)) this.#link.recycle(slab);
  }
}

const NOTHING = new Uint8Array(0);
