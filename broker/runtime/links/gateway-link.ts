/**
 * The store's end of the Link to one gateway. It handles the gateway's records in order, and writes responses, results
 * and pushes into slabs that are sent at the end of the event loop iteration.
 */
import { writeU53 } from '../../../core/bytes.ts';
import type { Timers } from '../../../core/clock.ts';
import type { ParleyError } from '../../../core/errors.ts';
import { encodeError, type ErrorFields } from '../../../core/wire/link-payload.ts';
import { LINK_QUEUE_BYTES_MAX, type Link } from '../../../core/wire/link.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import { advancesSyncPosition, QUERY, QUERY_HEADER_BYTES } from '../../../core/wire/query.ts';
import {
  COMMIT_FLAG,
  LEADS_FEATURE,
  LEADS_FLAG,
  RECORD_COUNT_MAX,
  RESUME_FLAG,
  ROUTE_BYTES,
  ROUTES_FEATURE,
  ROUTES_FLAG,
} from '../../../core/wire/record-flags.ts';
import {
  RECORD,
  SlabWriter,
  countAt,
  forEachRecord,
  extraAt,
  flagsAt,
  idAt,
  kindAt,
  payloadAt,
  positionAt,
  requestAt,
  shardAt,
  type Slab,
} from '../../../core/wire/record.ts';
import { Feed } from '../../fanout/feed.ts';
import type { FeedSource, Replay } from '../../fanout/replay.ts';
import type { Outlet, Routes } from '../../fanout/routes.ts';
import type { Responder, CommitResponse } from '../commands/pending-responses.ts';
import { REJECTIONS, type RejectionKind } from '../commands/rejections.ts';
import type { PresenceNotifier, QueryHandler, QueryReply } from '../contract.ts';
import { CommandRound } from './command-round.ts';

/** The maximum number of concurrent queries per Link. Additional queries are rejected. */
const QUERIES_PER_LINK_MAX = 4096;
/** Raises that limit on a store that leads thousands of shards, because several services each query all shards at once. */
const QUERIES_PER_SHARD_MAX = 4;
/**
 * Queries are rejected while more than this many bytes are in flight, because pages are large and a Link closes if its
 * queue overflows.
 */
const RESULT_BYTES_MAX: number = LINK_QUEUE_BYTES_MAX / 2;
/** Pushes that cannot wait may exceed the Link's window until this many bytes are in flight. */
const PUSH_BYTES_MAX: number = LINK_QUEUE_BYTES_MAX / 4;

const COMMIT_BYTES = 24;

interface GatewayLinkOptions {
  readonly link: Link;
  readonly listLedShards: () => readonly number[];
  readonly routes: Routes;
  readonly queries: QueryHandler;
  readonly log: Logger;
  readonly timers: Timers;
  /** Schedules `flush` to run at the end of the current event loop iteration. */
  readonly schedule: (flush: () => void) => void;
  readonly onCommand: (bytes: Uint8Array, from: Responder, request: number) => void;
  readonly onTyping: (conversation: Uint8Array, user: Uint8Array, state: number) => void;
  readonly onDeviceReport?: (request: number, report: Uint8Array) => void;
  /** Called when the gateway announces that it accepts `mapVersion`. */
  readonly onMapVersions?: () => void;
  readonly onMapRequest?: () => void;
  /** Called when the Link needs `catchUp` or `confirmJoins`, and must not wait for its turn. */
  readonly onBehind?: () => void;
  readonly onClose: (link: GatewayLink) => void;
  /** Returns the term in which the store leads the shard, or 0 if it is not the leader. */
  readonly getLeaderTerm: (shard: number) => number;
  /** Returns undefined unless the store serves the shard as its leader. */
  readonly getSource: (shard: number) => FeedSource | undefined;
  readonly replay: Replay['run'];
  /** Called when the gateway resumes a shard's feed. */
  readonly onResume: (shard: number) => void;
  readonly countRejection: (kind: RejectionKind) => void;
}

export class GatewayLink implements Outlet, Responder {
  readonly out: SlabWriter;
  readonly planned: number[] = [];
  takesArrivals = false;
  takesMemberships = false;
  hasScopedRoutes = false;
  readonly feed: Feed;
  readonly #options: GatewayLinkOptions;
  #isClosed = false;
  #isCatchUpScheduled = false;
  #queries = 0;
  #takesNotices = false;
  /** The shard count in each shard's latest `joinsConfirmed` record of this term. */
  readonly #confirmedJoins = new Map<number, number>();
  readonly #notifyPresence: PresenceNotifier = (change) => {
    const kind = RECORD.presenceChanged;
    // A full Link gets one empty notice, so that changes do not accumulate in its queue.
    const isCarried = change !== undefined && this.isWritable;
    if (isCarried) this.out.write({ kind, position: change.since }, change.answer);
    else if (!this.#isClosed) this.out.begin({ kind }, 0);
    return isCarried;
  };
  /** Indexed by shard. */
  readonly #rounds: CommandRound[] = [];
  readonly #onRecord = (at: number, slab: Slab): void => this.#handleRecord(at, slab);

  constructor(options: GatewayLinkOptions) {
    this.#options = options;
    const { link } = options;
    this.out = new SlabWriter((slab) => {
      if (!this.#isClosed) link.send(slab);
    }, options.schedule);
    const isLeading = (shard: number): boolean => options.getLeaderTerm(shard) > 0;
    this.feed = new Feed({ ...options, out: this.out, link: this, isLeading });
  }

  /** Notifies the gateway whether the store leads a shard, both initially and whenever leadership changes. */
  notifyLeadership(shard: number): void {
    this.#confirmedJoins.delete(shard);
    const position = this.#options.getLeaderTerm(shard);
    const flags = position > 0 ? LEADS_FLAG.now : 0;
    const extra = LEADS_FEATURE.resume | LEADS_FEATURE.scopes | LEADS_FEATURE.presenceNotices;
    this.out.begin({ kind: RECORD.leads, shard, flags, position, extra }, 0);
  }

  confirmJoins(shard: number, shardCount: number): void {
    if (!this.#takesNotices || this.#confirmedJoins.get(shard) === shardCount) return;
    this.#confirmedJoins.set(shard, shardCount);
    this.out.begin({ kind: RECORD.joinsConfirmed, shard, extra: shardCount }, 0);
  }

  notifyEngineUnavailable(shard: number): void {
    this.out.begin({ kind: RECORD.leads, shard, flags: LEADS_FLAG.engineAway }, 0);
  }

  notifyStopped(shard: number): void {
    this.out.begin({ kind: RECORD.leads, shard, flags: LEADS_FLAG.stopped }, 0);
  }

  listen(): void {
    for (const shard of this.#options.listLedShards())
      if (this.#options.getLeaderTerm(shard) > 0) this.notifyLeadership(shard);
    this.#options.link.listen({
      onSlab: (slab) => this.#onSlab(slab),
      onWritable: () => this.catchUp(),
      closed: (reason) => this.#onEnd(reason),
    });
  }

  get isWritable(): boolean {
    return !this.#isClosed && this.#options.link.isWritable;
  }

  get hasQueueRoom(): boolean {
    return !this.#isClosed && this.#options.link.bytesUnderWay <= PUSH_BYTES_MAX;
  }

  admit(shard: number, index: number): boolean {
    if (this.feed.admit(shard, index)) return true;
    this.#onBehind();
    return false;
  }

  /** Sends what the gateway has missed, over several event loop iterations if necessary. */
  catchUp(): void {
    if (this.#isCatchUpScheduled) return;
    const hasMore = this.feed.catchUp();
    if (!this.isWritable) this.#onBehind();
    if (!hasMore) return;
    this.#isCatchUpScheduled = true;
    this.#options.schedule(() => {
      this.#isCatchUpScheduled = false;
      this.catchUp();
    });
  }

  #onBehind(): void {
    if (!this.#isClosed) this.#options.onBehind?.();
  }

  close(reason?: ParleyError): void {
    this.out.flushAll();
    this.#options.link.close(reason);
    this.#onEnd(reason);
  }

  // ---- Answerer

  onCommit(request: number, answer: CommitResponse): void {
    if (request === 0) return;
    const header = {
      kind: RECORD.commit,
      flags: answer.replayed ? COMMIT_FLAG.replayed : 0,
      request,
      shard: answer.shard,
      count: Math.min(answer.queued, RECORD_COUNT_MAX),
      position: answer.sequence,
      id: answer.key,
    };
    const at = this.out.begin(header, COMMIT_BYTES);
    const { view } = this.out.slab;
    writeU53(view, at, answer.timeMs);
    writeU53(view, at + 8, answer.index);
    writeU53(view, at + 16, answer.head);
  }

  refused(request: number, rejection: ErrorFields): void {
    if (request === 0) return;
    this.out.write({ kind: RECORD.error, request }, encodeError(rejection));
  }

  // ---- incoming records

  #onSlab(slab: Slab): void {
    if (this.#isClosed) return;
    forEachRecord(slab, this.#onRecord);
    if (!this.out.recycle(slab)) this.#options.link.recycle(slab);
  }

  #handleRecord(at: number, slab: Slab): void {
    const { onTyping, log } = this.#options;
    const kind = kindAt(slab, at);
    switch (kind) {
      case RECORD.command:
        this.#handleCommand(at, slab);
        return;
      case RECORD.query:
        this.#handleQuery(at, slab);
        return;
      case RECORD.typing: {
        const payload = payloadAt(slab, at);
        onTyping(idAt(slab, at), payload.subarray(0, 16), payload[16] ?? 0);
        return;
      }
      case RECORD.mapRequest:
        return this.#options.onMapRequest?.();
      case RECORD.routes:
        if (flagsAt(slab, at) === ROUTES_FLAG.mapVersions) return this.#options.onMapVersions?.();
        if (flagsAt(slab, at) === ROUTES_FLAG.deferral)
          this.out.setDeferral(countAt(slab, at) === 1 ? this.#options.timers : undefined);
        if (!this.#takesNotices && (extraAt(slab, at) & ROUTES_FEATURE.notices) !== 0) {
          this.#takesNotices = true;
          this.#onBehind();
        }
        if (flagsAt(slab, at) === ROUTES_FLAG.scoped) {
          this.takesMemberships = true;
          this.hasScopedRoutes ||= payloadAt(slab, at).length > 0;
        }
        this.#addRoutes(payloadAt(slab, at), flagsAt(slab, at) === ROUTES_FLAG.all);
        return;
      case RECORD.deviceReport:
        this.#options.onDeviceReport?.(requestAt(slab, at), payloadAt(slab, at));
        return;
      case RECORD.resume:
        this.#resumeFeed(at, slab);
        return;
      case RECORD.unroutes:
        this.#removeRoutes(payloadAt(slab, at));
        return;
      case RECORD.subscribe:
      case RECORD.unsubscribe:
        this.#setFollowing(payloadAt(slab, at), kind === RECORD.subscribe);
        return;
      default:
        // A newer gateway may send record kinds that this store does not recognize.
        log.warn('a gateway sent a record of an unknown kind', { kind });
    }
  }

  #handleCommand(at: number, slab: Slab): void {
    const request = requestAt(slab, at);
    const number = extraAt(slab, at);
    const shard = shardAt(slab, at);
    // Marker updates do not use rounds.
    if (number === 0) return this.#options.onCommand(payloadAt(slab, at), this, request);
    let round = this.#rounds[shard];
    if (round?.number !== number) this.#rounds[shard] = round = new CommandRound(number, this);
    if (!round.isOver) return this.#options.onCommand(payloadAt(slab, at), round, request);
    this.#options.countRejection('notLeader');
    this.refused(request, REJECTIONS.notLeader);
  }

  #resumeFeed(at: number, slab: Slab): void {
    const shard = shardAt(slab, at);
    this.feed.resume(shard, {
      request: requestAt(slab, at),
      epoch: extraAt(slab, at),
      index: positionAt(slab, at),
      hasNextRow: (flagsAt(slab, at) & RESUME_FLAG.hasNextRow) !== 0,
      isLatest: (flagsAt(slab, at) & RESUME_FLAG.latest) !== 0,
    });
    this.#options.onResume(shard);
    this.catchUp();
  }

  #addRoutes(payload: Uint8Array, isAll: boolean): void {
    const { routes } = this.#options;
    if (isAll) {
      routes.drop(this);
      this.feed.markAllMissed();
    }
    const view = new DataView(payload.buffer, payload.byteOffset, payload.byteLength);
    for (let at = 0; at + ROUTE_BYTES <= payload.length; at += ROUTE_BYTES)
      routes.add(this, view.getUint32(at, true), payload.subarray(at + 4, at + ROUTE_BYTES));
    if (isAll) this.catchUp();
  }

  #removeRoutes(payload: Uint8Array): void {
    const view = new DataView(payload.buffer, payload.byteOffset, payload.byteLength);
    for (let at = 0; at + 4 <= payload.length; at += 4)
      this.#options.routes.remove(this, view.getUint32(at, true));
  }

  #setFollowing(conversations: Uint8Array, isOn: boolean): void {
    const { routes } = this.#options;
    for (let at = 0; at + 16 <= conversations.length; at += 16) {
      const conversation = conversations.subarray(at, at + 16);
      if (isOn) routes.follow(this, conversation);
      else routes.unfollow(this, conversation);
    }
  }

  #handleQuery(at: number, slab: Slab): void {
    const request = requestAt(slab, at);
    if (
      this.#queries >=
      Math.max(QUERIES_PER_LINK_MAX, QUERIES_PER_SHARD_MAX * this.#options.listLedShards().length)
    ) {
      this.#rejectQuery(request);
      return;
    }
    this.#queries++;
    const method = extraAt(slab, at);
    if (method === QUERY['Link.Arrivals']) this.takesArrivals = true;
    const payload = payloadAt(slab, at).slice();
    this.#options.queries.query(
      {
        method,
        caller: payload.subarray(0, 16),
        device: payload.subarray(16, QUERY_HEADER_BYTES),
        request: payload.subarray(QUERY_HEADER_BYTES),
        notifyPresence: this.#takesNotices ? this.#notifyPresence : undefined,
      },
      this.#createReply(request, method),
    );
  }

  #rejectQuery(request: number): void {
    this.#options.countRejection('queries');
    this.refused(request, REJECTIONS.queries);
  }

  #createReply(request: number, method: number): QueryReply {
    let isOpen = true;
    const once = (): boolean => {
      const was = isOpen;
      if (was) this.#queries--;
      isOpen = false;
      return was && !this.#isClosed;
    };
    return {
      result: (payload, position, costUs = 0) => {
        if (!once()) return;
        if (advancesSyncPosition(method)) this.feed.settle();
        if (this.#options.link.bytesUnderWay <= RESULT_BYTES_MAX)
          this.out.write({ kind: RECORD.result, request, position, extra: costUs }, payload);
        else this.#rejectQuery(request);
      },
      error: (error) => {
        if (once()) this.refused(request, error);
      },
    };
  }

  #onEnd(reason: ParleyError | undefined): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#options.routes.drop(this);
    this.#options.routes.unfollowAll(this);
    // A clean close is routine: it happens at every shutdown.
    const level = reason === undefined ? 'debug' : 'info';
    this.#options.log[level]('gateway disconnected', { reason: reason?.reason });
    this.#options.onClose(this);
  }
}
