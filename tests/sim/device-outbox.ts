/**
 * A device's outbox. Messages are pipelined in order and retried with the same sequence number until they receive a
 * final response.
 */
import { encodeUuid } from '../../core/ids.ts';
import {
  resolveConversationId,
  type DeviceConnection,
  type DeviceOptions,
} from './device-environment.ts';
import { digestContent, asNumber, type Json } from './wire.ts';
import { isFinal } from './device-calls.ts';

interface PendingSend {
  readonly op: string;
  readonly to: string;
  readonly clientSeq: number;
  after: number;
  readonly clientMessageId: string;
  readonly body: Json;
  readonly done: ((commit: Json | undefined) => void) | undefined;
  frameId: number;
}

interface Lane {
  last: number;
  accepted: number;
  isRetrying: boolean;
}

const RETRY_MS = 60;
const IN_FLIGHT_MAX = 16;

/** Errors that random actions can legitimately cause. */
export const EXPECTED_REJECTIONS: ReadonlySet<string> = new Set([
  'NOT_A_MEMBER',
  'ROLE_REQUIRED',
  'CONVERSATION_UNKNOWN',
  'CONVERSATION_CLOSED',
  'TARGET_DELETED',
  'MESSAGE_UNKNOWN',
  'EDIT_WINDOW_PASSED',
  // The target is in an unavailable history archive. `checkVeto` reports any other cause.
  'MESSAGE_REFUSED',
]);

export class DeviceOutbox {
  readonly #options: DeviceOptions;
  readonly #line: DeviceConnection;
  readonly #id: string;
  readonly #pending: PendingSend[] = [];
  readonly #lanes = new Map<string, Lane>();
  #nextOp = 1;

  constructor(options: DeviceOptions, line: DeviceConnection) {
    this.#options = options;
    this.#line = line;
    this.#id = encodeUuid(options.random.uuid());
  }

  get unanswered(): number {
    return this.#pending.length;
  }

  send(to: string, body: Json, done?: (commit: Json | undefined) => void): string {
    const { name, userId, random, world: environment } = this.#options;
    const lane = this.#lane(to);
    const waiting = this.#pending.findLast((one) => one.to === to);
    const clientSeq = (lane.last += random.chance(0.1) ? 2 : 1);
    const op = `${name}/${this.#nextOp++}`;
    const clientMessageId = encodeUuid(random.uuid());
    const after = waiting?.clientSeq ?? lane.accepted;
    const send = { op, to, clientSeq, after, clientMessageId, body, done, frameId: 0 };
    this.#pending.push(send);
    environment.events.push({
      is: 'invoked',
      at: environment.nowMs(),
      op,
      user: userId,
      outbox: this.#id,
      clientSeq,
      clientMessageId,
      conversation: resolveConversationId(userId, to),
      content: digestContent(body),
    });
    this.#pump(to);
    return op;
  }

  /** Called on a new connection. Retransmits all unacknowledged messages. */
  ready(): void {
    for (const to of this.#lanes.keys()) this.#pump(to);
  }

  onDisconnect(): void {
    for (const send of this.#pending) send.frameId = 0;
    for (const lane of this.#lanes.values()) lane.isRetrying = false;
  }

  committed(frameId: number, commit: Json): void {
    const send = this.#take(frameId);
    if (send === undefined) return;
    const lane = this.#lane(send.to);
    lane.accepted = Math.max(lane.accepted, send.clientSeq);
    const [sequence, timeMs] = [asNumber(commit['sequence']), asNumber(commit['timeMs'])];
    const { world: environment } = this.#options;
    const at = environment.nowMs();
    environment.events.push({ is: 'committed', at, op: send.op, sequence, timeMs });
    send.done?.(commit);
    this.#pump(send.to);
  }

  refused(frameId: number, reason: string): void {
    const send = this.#pending.find((one) => one.frameId === frameId);
    if (send === undefined) return;
    if (reason !== 'OUT_OF_ORDER' && isFinal(reason)) return this.#sendRefused(send, reason);
    send.frameId = 0;
    if (reason === 'OUT_OF_ORDER') this.#renumber(send);
    const lane = this.#lane(send.to);
    if (lane.isRetrying) return;
    lane.isRetrying = true;
    this.#options.time.after(RETRY_MS, () => {
      lane.isRetrying = false;
      this.#pump(send.to);
    });
  }

  #lane(to: string): Lane {
    let lane = this.#lanes.get(to);
    if (lane === undefined)
      this.#lanes.set(to, (lane = { last: 0, accepted: 0, isRetrying: false }));
    return lane;
  }

  /** Transmits all messages that are ready to be sent, in order. */
  #pump(to: string): void {
    if (!this.#line.isReady || this.#lane(to).isRetrying) return;
    const sends = this.#pending.filter((send) => send.to === to);
    let inFlight = sends.filter((send) => send.frameId > 0).length;
    for (const send of sends) {
      if (inFlight >= IN_FLIGHT_MAX) return;
      if (send.frameId > 0) continue;
      inFlight++;
      this.#transmit(send);
    }
  }

  #transmit(send: PendingSend): void {
    const { to, clientSeq, after, clientMessageId, body } = send;
    const outboxId = this.#id;
    send.frameId = this.#line.request({
      send: { to, outboxId, clientSeq, after, clientMessageId, body },
    });
  }

  #take(frameId: number): PendingSend | undefined {
    const i = this.#pending.findIndex((send) => send.frameId === frameId);
    return i < 0 ? undefined : this.#pending.splice(i, 1)[0];
  }

  /** Sets `after` to the previous message in the outbox or, if there is none, to the last message that was accepted. */
  #renumber(send: PendingSend): void {
    const before = this.#pending.findLast(
      (one) => one.to === send.to && one.clientSeq < send.clientSeq,
    );
    send.after = before?.clientSeq ?? this.#lane(send.to).accepted;
  }

  #sendRefused(send: PendingSend, reason: string): void {
    this.#pending.splice(this.#pending.indexOf(send), 1);
    const { world: environment } = this.#options;
    environment.events.push({ is: 'refused', at: environment.nowMs(), op: send.op, reason });
    if (!EXPECTED_REJECTIONS.has(reason))
      environment.reportViolation(`${send.op} was refused with ${reason}`);
    send.done?.(undefined);
    this.#pump(send.to);
  }
}
