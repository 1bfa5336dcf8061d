/**
 * Implements Broker.Subscribe, which streams the rows of the given conversations from a cursor, in order and without
 * gaps, for the duration of the call. A push only signals the log's new head, and the rows are then read from the log.
 * We do not read rows for a slow subscriber until it is ready for more, so nothing is queued here.
 */
import type { ServerWritableStream } from '@grpc/grpc-js';
import { hex } from '../../core/bytes.ts';
import { ParleyError, toParleyError, fieldError } from '../../core/errors.ts';
import { getSlot } from '../../core/ids.ts';
import type { Fields, Plain } from '../../proto/codec.ts';
import type {
  SubscribeRequest,
  SubscribeResponse,
  Subscription,
  SubscriptionPosition,
} from '../../proto/gen/parley/broker/v1/broker_pb.ts';
import type { ReadTarget } from '../../api/runtime/backend-access.ts';
import type { Stores } from '../../api/store-client/stores.ts';
import { rejectStream, type Received } from './grpc-calls.ts';
import type { RowPage, RowReader } from './read-rows.ts';

const SUBSCRIPTIONS_MAX = 1000;
const PAGE = 200;
const RETRY_MS = 200;
/** How long a position waits for a response to join. A shard without a leader can delay `caughtUp` indefinitely. */
const POSITION_WAIT_MS = 200;

type SubscribeStream = ServerWritableStream<Received<SubscribeRequest>, Fields<SubscribeResponse>>;
type TargetParser = (subscription: Plain<Subscription>) => ReadTarget;

interface FollowedConversation extends ReadTarget {
  epoch: number;
  /**
   * The sequence number of the last row sent. If undefined, the position is not known yet and the subscription starts
   * at the head.
   */
  through: number | undefined;
  /** The highest sequence number known to exist. */
  head: number;
  /** True while a read is in flight or waits for its retry. */
  isReading: boolean;
  /** True if pushes were missed since the latest read began, so its page may lack rows that no push will announce. */
  isStale: boolean;
}

/** All subscriptions in this process. They share one stream of pushes. */
export class Subscriptions {
  readonly #stores: Stores;
  readonly #readRows: RowReader;
  readonly #subscribers = new Map<string, Set<Subscriber>>();

  constructor(stores: Stores, readRows: RowReader) {
    this.#readRows = readRows;
    this.#stores = stores;
  }

  get count(): number {
    return this.#subscribers.size;
  }

  open(stream: SubscribeStream, parseTarget: TargetParser): void {
    const { request } = stream;
    // If the caller disconnected during the token lookup, the cancellation event has already fired.
    if (stream.cancelled) return;
    try {
      if (request instanceof ParleyError) throw request;
      const subscriber = new Subscriber(
        stream,
        this.#readRows,
        parseConversations(request, parseTarget),
      );
      this.#add(subscriber);
      for (const event of ['cancelled', 'close', 'error'])
        stream.on(event, () => this.#remove(subscriber));
      subscriber.start();
    } catch (error) {
      rejectStream(stream, toParleyError(error));
    }
  }

  /** Called when a row is pushed. Subscribers that do not have it yet read the log. */
  onPush(conversation: Uint8Array, head: number): void {
    for (const subscriber of this.#subscribers.get(hex(conversation)) ?? [])
      subscriber.advanceHead(conversation, head);
  }

  /** Resubscribes and reads any rows that were missed in the shard, or in all shards. */
  resync(shard?: number): void {
    const missed = [...this.#subscribers.keys()]
      .map((key) => Uint8Array.fromHex(key))
      .filter((raw) => shard === undefined || getSlot(raw) % this.#stores.shardCount === shard);
    this.#stores.subscribe(missed, true);
    for (const raw of missed)
      for (const subscriber of this.#subscribers.get(hex(raw)) ?? []) subscriber.reread(raw);
  }

  #add(subscriber: Subscriber): void {
    const fresh: Uint8Array[] = [];
    for (const { raw } of subscriber.followed) {
      const key = hex(raw);
      const set = this.#subscribers.get(key) ?? new Set<Subscriber>();
      if (set.size === 0) fresh.push(raw);
      this.#subscribers.set(key, set.add(subscriber));
    }
    this.#stores.subscribe(fresh, true);
  }

  #remove(subscriber: Subscriber): void {
    subscriber.stop();
    const unused: Uint8Array[] = [];
    for (const { raw } of subscriber.followed) {
      const key = hex(raw);
      const set = this.#subscribers.get(key);
      if (set?.delete(subscriber) === true && set.size === 0) {
        this.#subscribers.delete(key);
        unused.push(raw);
      }
    }
    this.#stores.subscribe(unused, false);
  }
}

class Subscriber {
  readonly #stream: SubscribeStream;
  readonly #readRows: RowReader;
  readonly #byKey: ReadonlyMap<string, FollowedConversation>;
  /** The conversations that have not been read to their head yet. */
  readonly #catchingUp: Set<FollowedConversation>;
  /** The conversations to read when the stream has room again. */
  readonly #deferred = new Set<FollowedConversation>();
  /** Sent with the next response, because subscribers expect rows, a gap or `caughtUp` in each one. */
  readonly #positions: Fields<SubscriptionPosition>[] = [];
  #positionTimer: NodeJS.Timeout | undefined;
  #isStopped = false;
  #isFull = false;

  constructor(
    stream: SubscribeStream,
    readRows: RowReader,
    followed: readonly FollowedConversation[],
  ) {
    this.#stream = stream;
    this.#readRows = readRows;
    this.#byKey = new Map(followed.map((one) => [hex(one.raw), one]));
    this.#catchingUp = new Set(this.#byKey.values());
  }

  get followed(): Iterable<FollowedConversation> {
    return this.#byKey.values();
  }

  start(): void {
    this.#stream.on('drain', () => {
      this.#isFull = false;
      const deferred = [...this.#deferred];
      this.#deferred.clear();
      for (const followed of deferred) this.#read(followed);
    });
    for (const followed of this.#byKey.values()) this.#read(followed);
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#positionTimer);
  }

  reread(conversation: Uint8Array): void {
    const followed = this.#byKey.get(hex(conversation));
    if (followed === undefined) return;
    followed.isStale = true;
    this.#read(followed);
  }

  advanceHead(conversation: Uint8Array, head: number): void {
    const followed = this.#byKey.get(hex(conversation));
    if (followed === undefined) return;
    followed.head = Math.max(followed.head, head);
    if (followed.through !== undefined) this.#read(followed);
  }

  #read(followed: FollowedConversation): void {
    if (this.#isStopped || followed.isReading) return;
    if (this.#isFull) return void this.#deferred.add(followed);
    followed.isReading = true;
    followed.isStale = false;
    const { through, epoch, head } = followed;
    // A cursor at 0 without an epoch starts at the first row.
    const isFromFirst = through === 0 && epoch === 0;
    const cursor = through === undefined || isFromFirst ? undefined : { epoch, sequence: through };
    // Without a cursor, only the head is needed, and any one-row page includes it.
    this.#readRows(followed, { cursor, limit: through === undefined ? 1 : PAGE }, (outcome) => {
      followed.isReading = false;
      if (this.#isStopped) return;
      if (outcome instanceof ParleyError) this.#onError(followed, outcome, followed.head > head);
      else this.#onPage(followed, outcome);
      if (followed.isStale) this.#read(followed);
    });
  }

  #onPage(followed: FollowedConversation, page: RowPage): void {
    followed.epoch = page.cursor?.epoch ?? followed.epoch;
    followed.head = Math.max(followed.head, page.head);
    if (followed.through === undefined) this.#startAfter(followed, page.head);
    else if (page.rows.length > 0) {
      followed.through = page.cursor?.sequence ?? followed.through;
      const { conversationId, epoch, head } = followed;
      const { rows, conversationKey, users } = page;
      this.#write({ rows: { conversationId, epoch, head, rows, conversationKey, users } });
    }
    // The page may be missing a row that was pushed during the read.
    const isBehind = page.rows.length > 0 || followed.head > page.head;
    if ((followed.through ?? 0) < followed.head && isBehind) return this.#read(followed);
    this.#markCaughtUp(followed);
  }

  /** Sets a position that the subscriber cannot derive from its request or its rows. */
  #startAfter(followed: FollowedConversation, sequence: number): void {
    followed.through = sequence;
    const { conversationId, conversationKey, epoch } = followed;
    this.#positions.push({ conversationId, conversationKey, cursor: { epoch, sequence } });
    // Other subscribers expect a row in every page.
    if (this.#stream.metadata.get('parley-positions')[0] !== 'early') return;
    this.#positionTimer ??= setTimeout(() => {
      this.#write({
        rows: { conversationId, conversationKey, epoch, head: followed.head, rows: [] },
      });
    }, POSITION_WAIT_MS);
  }

  /** Notifies the subscriber once, after all its conversations have been read for the first time. */
  #markCaughtUp(followed: FollowedConversation): void {
    if (this.#catchingUp.delete(followed) && this.#catchingUp.size === 0)
      this.#write({ caughtUp: true });
  }

  #onError(followed: FollowedConversation, error: ParleyError, wasPushed: boolean): void {
    const first = Number(error.details['first'] ?? 0);
    if (error.reason === 'CURSOR_TRUNCATED' && first > 0) {
      const { conversationId, conversationKey, through, head } = followed;
      const from = (through ?? 0) + 1;
      followed.epoch = Number(error.details['epoch'] ?? 0);
      this.#startAfter(followed, first - 1);
      this.#write({ gap: { conversationId, conversationKey, from, head, reason: 'EXPIRED' } });
      this.#read(followed);
    } else if (error.code === 'unavailable' || error.code === 'deadline_exceeded') {
      followed.isReading = true;
      setTimeout(() => {
        followed.isReading = false;
        this.#read(followed);
      }, RETRY_MS);
    } else if (error.reason === 'CONVERSATION_UNKNOWN') {
      // The conversation is outside the token's application, or does not have any rows yet. Its first row will then be
      // pushed later, or was pushed during this read.
      if (followed.through === undefined) this.#startAfter(followed, 0);
      if (wasPushed) return this.#read(followed);
      this.#markCaughtUp(followed);
    } else rejectStream(this.#stream, error);
  }

  #write(response: Fields<SubscribeResponse>): void {
    clearTimeout(this.#positionTimer);
    this.#positionTimer = undefined;
    const positions = this.#positions.splice(0);
    this.#isFull = !this.#stream.write(
      positions.length > 0 ? { ...response, positions } : response,
    );
  }
}

function parseConversations(
  request: Plain<SubscribeRequest>,
  parseTarget: TargetParser,
): FollowedConversation[] {
  const { conversations } = request;
  if (conversations.length === 0 || conversations.length > SUBSCRIPTIONS_MAX)
    throw fieldError('conversations', `specify 1 to ${SUBSCRIPTIONS_MAX} conversations`);
  return conversations.map((one) => ({
    ...parseTarget(one),
    epoch: one.cursor?.epoch ?? 0,
    through: one.cursor?.sequence,
    head: 0,
    isReading: false,
    isStale: false,
  }));
}
