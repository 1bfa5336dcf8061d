/** Answers the Node library's requests from memory, in virtual time. A position has the number of events before it, and of seeks. */
import { mock } from 'node:test';
import { create, fromBinary, toBinary, type DescMessage } from '@bufbuild/protobuf';
import type { Timer } from '../../core/clock.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { type ReadAhead, TopicsService } from '../../proto/gen/parley/events/v1/events_pb.ts';
import { ServerService } from '../../proto/gen/parley/server/v1/server_pb.ts';
import { ErrorInfoSchema } from '../../proto/gen/parley/v1/errors_pb.ts';

const PAGE_EVENTS = 3;
const { read, commit, renew } = TopicsService.method;
const { sendMessage, sendTyping } = ServerService.method;

export class SimulatedTopic {
  readonly time: VirtualTime = new VirtualTime();
  readonly events: { readonly eventId: string; readonly key: string }[] = [];
  /** The stored text for each idempotency key, in the order of storage. */
  readonly answers: Map<string, string> = new Map();
  /** Requests with these tokens never arrive. */
  readonly killed: Set<string> = new Set();
  committed = 0;
  delivered = 0;
  renewals = 0;
  seeks = 0;
  previewIntervalMs = 10_000;
  previewRoundTripMs = 0;
  readonly previewTimesMs: number[] = [];
  /** Every event is in shard 0, which a member can lose. */
  shards: number[] = [0];
  busyShards: number[] = [];
  onCommit: () => void = () => undefined;
  /** Returns how long slow mode still delays a message, or 0. */
  getSlowModeMs: (conversation: string) => number = () => 0;
  readonly #readers: (() => void)[] = [];

  /** Call `mock.reset` afterward. */
  constructor() {
    const { time } = this;
    const cancel = (timer?: Timer) => timer?.cancel();
    mock.method(performance, 'now', () => time.monotonicMs());
    mock.method(globalThis, 'setTimeout', (fire: () => void, ms: number) => time.after(ms, fire));
    mock.method(globalThis, 'setInterval', (fire: () => void, ms: number) => time.every(ms, fire));
    mock.method(globalThis, 'clearTimeout', cancel);
    mock.method(globalThis, 'clearInterval', cancel);
    mock.method(globalThis, 'fetch', (url: string, init: RequestInit) => this.#respond(url, init));
  }

  /** An event's ID starts with its key, which is one letter. */
  publish(...eventIds: readonly string[]): void {
    for (const eventId of eventIds) this.events.push({ eventId, key: eventId.slice(0, 1) });
    for (const wake of this.#readers.splice(0)) wake();
  }

  seekToLatest(): void {
    this.seeks++;
    this.committed = this.events.length;
  }

  wait(ms: number): Promise<void> {
    return new Promise((done) => this.time.after(ms, done));
  }

  async #respond(url: string, init: RequestInit): Promise<Response> {
    const body = init.body as Uint8Array;
    const token = new Headers(init.headers).get('authorization')?.slice('Bearer '.length) ?? '';
    if (this.killed.has(token)) return new Promise(() => undefined);
    if (url.endsWith(read.name)) {
      const { after, waitMs, member, readAhead } = fromBinary(read.input, body);
      const assignment = this.#assign(member, readAhead);
      const { seeks } = this;
      const isAssigned = member === '' || this.shards.length > 0;
      const from = this.#parsePosition(after) ?? this.committed;
      const isMoved = after !== '' && this.#parsePosition(after) === undefined;
      if (!isMoved && (from === this.events.length || !isAssigned))
        await new Promise<void>((wake, reject) => {
          this.#readers.push(wake);
          this.time.after(member ? 2000 : Number(waitMs), wake);
          init.signal?.addEventListener('abort', () => reject(new Error('aborted')));
        });
      const events = isAssigned ? this.events.slice(from, from + PAGE_EVENTS) : [];
      this.delivered = from + events.length;
      return encode(read.output, {
        events,
        position: `${from + events.length}/${seeks}`,
        assignment: assignment && { ...assignment, eventShards: events.map(() => 0) },
      });
    }
    if (url.endsWith(commit.name)) {
      const { position, skippedShards } = fromBinary(commit.input, body);
      if (skippedShards.length === 0)
        this.committed = Math.max(this.committed, this.#parsePosition(position) ?? 0);
      this.onCommit();
    } else if (url.endsWith(renew.name)) {
      const { member, readAhead } = fromBinary(renew.input, body);
      if (member !== '') this.renewals++;
      return encode(renew.output, { assignment: this.#assign(member, readAhead) });
    } else if (url.endsWith(sendTyping.name)) {
      const alreadySent = this.answers.has(fromBinary(sendTyping.input, body).idempotencyKey);
      this.previewTimesMs.push(performance.now());
      if (this.previewRoundTripMs > 0) await this.wait(this.previewRoundTripMs);
      return encode(sendTyping.output, { alreadySent, intervalMs: this.previewIntervalMs });
    } else {
      const { conversation, idempotencyKey, markdown } = fromBinary(sendMessage.input, body);
      if (this.answers.has(idempotencyKey)) return reject('IDEMPOTENCY_CONFLICT', 0);
      const slowModeMs = this.getSlowModeMs(conversation);
      if (slowModeMs > 0) return reject('SLOW_MODE', slowModeMs);
      this.answers.set(idempotencyKey, markdown);
    }
    return encode(commit.output, {});
  }

  #assign(member: string, readAhead: ReadAhead | undefined): object | undefined {
    if (readAhead === undefined) return undefined;
    this.busyShards = readAhead.busyShards;
    return { shardCount: 1, shards: member === '' ? [] : this.shards, seeks: this.seeks };
  }

  #parsePosition(position: string): number | undefined {
    const [count, seeks] = position.split('/').map(Number);
    return seeks === this.seeks ? count : undefined;
  }
}

function encode(schema: DescMessage, fields: Record<string, unknown>): Response {
  const headers = { 'content-type': 'application/proto' };
  return new Response(toBinary(schema, create(schema, fields)), { headers });
}

function reject(reason: string, retryAfterMs: number): Response {
  const info = create(ErrorInfoSchema, { reason, retryAfterMs: BigInt(Math.ceil(retryAfterMs)) });
  const value = Buffer.from(toBinary(ErrorInfoSchema, info)).toString('base64');
  return Response.json({ details: [{ type: ErrorInfoSchema.typeName, value }] }, { status: 429 });
}
