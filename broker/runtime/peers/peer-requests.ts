/**
 * Requests between stores, sent over the Links that carry Raft messages. The response arrives on the same Link and
 * reports success or failure. A failed request may be retried on the current leader, so every request must be safe to
 * execute twice.
 */
import type { Timer, Timers } from '../../../core/clock.ts';
import type { ReplicaId } from '../../../core/ids.ts';
import type { ReconnectingLink } from '../../../core/wire/reconnecting-link.ts';
import type { Link } from '../../../core/wire/link.ts';
import { PEER_RESPONSE_FLAG } from '../../../core/wire/record-flags.ts';
import {
  RECORD,
  SlabWriter,
  forEachRecord,
  flagsAt,
  kindAt,
  requestAt,
  type RecordHeader,
  type Slab,
} from '../../../core/wire/record.ts';
import type { SimpleResponder } from '../commands/pending-responses.ts';

/** The maximum number of in-flight requests across all other stores. */
const REQUESTS_MAX = 4096;
/** A peer that has not responded within this time is considered hung. By then, a new leader may have been elected. */
const ANSWER_MS_MAX = 3000;
const REQUEST_MAX = 0xffffffff;
const NO_PAYLOAD = new Uint8Array(0);

interface PendingRequest {
  readonly to: ReplicaId;
  readonly request: number;
  readonly onResponse: (isDone: boolean) => void;
  isOld: boolean;
}

export class PeerRequests {
  readonly #timers: Timers;
  readonly #pending = new Map<number, PendingRequest>();
  #lastRequestId = 0;
  #sweepTimer: Timer | undefined;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Calls `onResponse` exactly once, possibly synchronously. */
  request(
    to: { readonly replica: ReplicaId; readonly link: ReconnectingLink },
    record: { readonly header: RecordHeader; readonly payload: Uint8Array },
    onResponse: (isDone: boolean) => void,
  ): void {
    if (this.#pending.size >= REQUESTS_MAX || !to.link.isWritable) return onResponse(false);
    const request = (this.#lastRequestId % REQUEST_MAX) + 1;
    this.#lastRequestId = request;
    this.#pending.set(request, { to: to.replica, request, onResponse, isOld: false });
    to.link.write({ ...record.header, request }, record.payload);
    this.#sweepTimer ??= this.#timers.after(ANSWER_MS_MAX, this.#expireOld);
  }

  /** Handles records received on a Link that this store uses to send requests. */
  receive(slab: Slab): void {
    forEachRecord(slab, (at) => {
      if (kindAt(slab, at) === RECORD.peerAnswer)
        this.#settle(requestAt(slab, at), flagsAt(slab, at) === PEER_RESPONSE_FLAG.done);
    });
  }

  /** Called when the Link is lost. Its pending requests will never receive a response. */
  onLost(replica: ReplicaId): void {
    for (const { to, request } of [...this.#pending.values()])
      if (to === replica) this.#settle(request, false);
  }

  stop(): void {
    this.#sweepTimer?.cancel();
  }

  #settle(request: number, isDone: boolean): void {
    const pending = this.#pending.get(request);
    if (pending === undefined) return;
    this.#pending.delete(request);
    pending.onResponse(isDone);
  }

  /** Fails the requests that were already pending at the previous sweep. */
  readonly #expireOld = (): void => {
    this.#sweepTimer = undefined;
    for (const pending of [...this.#pending.values()]) {
      if (pending.isOld) this.#settle(pending.request, false);
      pending.isOld = true;
    }
    if (this.#pending.size > 0)
      this.#sweepTimer ??= this.#timers.after(ANSWER_MS_MAX, this.#expireOld);
  };
}

/** Responds to requests from the store at the other end of a Link. */
export class PeerResponder implements SimpleResponder {
  readonly #out: SlabWriter;

  constructor(link: Link, timers: Timers) {
    this.#out = new SlabWriter(
      (slab) => link.send(slab),
      (flush) => timers.soon(flush),
    );
  }

  onCommit(request: number): void {
    this.respond(request, true);
  }

  refused(request: number): void {
    this.respond(request, false);
  }

  respond(request: number, isDone: boolean): void {
    const flags = isDone ? PEER_RESPONSE_FLAG.done : 0;
    this.#out.write({ kind: RECORD.peerAnswer, request, flags }, NO_PAYLOAD);
  }
}
