/**
 * A service that follows docs/build/grpc-services.md: it pipelines requests into the real `Publish` handler and, when
 * the stream breaks, resends all unanswered requests on a new stream. Only gRPC itself is faked.
 */
import { EventEmitter } from 'node:events';
import { Metadata } from '@grpc/grpc-js';
import { encodeUuid } from '../../core/ids.ts';
import { publish } from '../../gateways/grpc/publish.ts';
import { getCodec } from '../../proto/codec.ts';
import { PublishRequestSchema } from '../../proto/gen/parley/broker/v1/broker_pb.ts';
import type { HistoryEvent } from '../checker/history.ts';
import type { SimRandom } from './sim-random.ts';
import { isFinal } from './device-calls.ts';
import { resolveConversationId } from './device-environment.ts';
import type { Account } from './virtual-accounts.ts';
import type { VirtualGateway } from './virtual-gateway.ts';
import type { Scope } from './virtual-time.ts';
import { digestContent, asNumber, asObject, asString, type Json } from './wire.ts';
import { createPublishOptions } from '../../gateways/testing/publish-options.ts';

interface PublisherOptions {
  readonly time: Scope;
  readonly random: SimRandom;
  readonly users: readonly Account[];
  readonly gateways: readonly VirtualGateway[];
  readonly events: HistoryEvent[];
  readonly nowMs: () => number;
  readonly reportViolation: (what: string) => void;
}

interface Request {
  readonly op: string;
  readonly as: string;
  readonly send: { readonly to: string; readonly clientMessageId: string; readonly body: Json };
}

const RECONNECT_MS = 100;
const BREAK_PROBABILITY = 0.6;

export class ServicePublisher {
  readonly #options: PublisherOptions;
  readonly #unanswered = new Set<Request>();
  /** Closes the open stream. Undefined if no stream is open. */
  #disconnect: (() => void) | undefined;
  #gatewayScope: Scope | undefined;
  #published = 0;
  /** The number of streams that broke with requests still pending. */
  breaks = 0;

  constructor(options: PublisherOptions) {
    this.#options = options;
  }

  get unanswered(): number {
    return this.#unanswered.size;
  }

  /**
   * Publishes a burst of messages from one user to one conversation, large enough to overflow the ring buffer of recent
   * message IDs.
   */
  publishBurst(): void {
    const { time, random, users, events, nowMs } = this.#options;
    if (this.#published === 0) time.every(RECONNECT_MS, () => this.#reconnect());
    const as = random.pick(users).userId;
    const to = `direct:${random.pick(users).userId}`;
    for (let left = random.between(70, 140); left > 0; left--) {
      const op = `service/${++this.#published}`;
      const clientMessageId = encodeUuid(random.uuid());
      const body = { message: { text: { body: op } } };
      this.#unanswered.add({ op, as, send: { to, clientMessageId, body } });
      events.push({
        ...{ is: 'invoked', at: nowMs(), op, user: as, outbox: '', clientSeq: 0, clientMessageId },
        ...{ conversation: resolveConversationId(as, to), content: digestContent(body) },
      });
    }
  }

  #reconnect(): void {
    if (this.#gatewayScope?.isDead === true) this.#disconnect?.();
    if (this.#disconnect !== undefined || this.#unanswered.size === 0) return;
    const target = this.#options.random.pick(this.#options.gateways);
    const { gateway, scope } = target;
    if (gateway === undefined) return;
    this.#gatewayScope = scope;
    const stream = this.#openStream([...this.#unanswered], scope);
    const deps = createPublishOptions(gateway);
    publish(stream, deps, { scopes: ['broker', 'act_as'], application: 0 });
  }

  /** The server's end of a stream. It may break after some responses, while the server is still processing the requests. */
  #openStream(requests: Request[], gatewayScope: Scope): Parameters<typeof publish>[0] {
    const { random } = this.#options;
    const all = requests.length;
    let answersLeft = random.chance(BREAK_PROBABILITY) ? random.between(1, 20) : all;
    const disconnect = (): void => {
      if (requests.length > 0) this.breaks++;
      this.#disconnect = undefined;
    };
    this.#disconnect = disconnect;
    const stream = Object.assign(new EventEmitter(), {
      metadata: new Metadata(),
      pause: () => undefined,
      resume: () => undefined,
      write: (answer: Json): boolean => {
        if (this.#disconnect !== disconnect) return true;
        this.#answered(requests.shift() as Request, answer);
        if (--answersLeft === 0 || requests.length === 0) disconnect();
        return true;
      },
    });
    const codec = getCodec(PublishRequestSchema);
    const received = requests.map(({ as, send }) => codec.decode(codec.encode({ as, send })));
    gatewayScope.after(random.delay(0, 20), () => {
      for (const request of received) stream.emit('data', request);
    });
    return stream as unknown as Parameters<typeof publish>[0];
  }

  #answered(request: Request, answer: Json): void {
    const { events, nowMs, reportViolation } = this.#options;
    const { op } = request;
    if ('commit' in answer) {
      const { sequence, timeMs } = asObject(answer['commit']);
      events.push({
        is: 'committed',
        at: nowMs(),
        op,
        sequence: asNumber(sequence),
        timeMs: asNumber(timeMs),
      });
    } else {
      const reason = asString(asObject(asObject(answer['error'])['info'])['reason']);
      if (!isFinal(reason)) return;
      reportViolation(`${op} was rejected with ${reason}`);
    }
    this.#unanswered.delete(request);
  }
}
