/**
 * Delivers store pushes to connections: rows, full conversations, receipts, typing events and session revocations. A
 * row is encoded at most once per format, regardless of how many connections receive it.
 */
import { ByteReader, u32At } from '../../core/bytes.ts';
import { encodeId } from '../../core/ids.ts';
import {
  decodeAccountEvent,
  decodeArrival,
  decodeReceipts,
  type Arrival,
} from '../../core/wire/link-payload.ts';
import { counter, type Logger, type MetricSample } from '../../core/monitoring/observe.ts';
import {
  extraAt,
  flagsAt,
  handleAt,
  idAt,
  payloadAt,
  positionAt,
  RECORD,
  requestAt,
  shardAt,
  type RecordKind,
  type Slab,
} from '../../core/wire/record.ts';
import { CONVERSATION_FLAG, ROW_RECORD_FLAG } from '../../core/wire/record-flags.ts';
import { ROW_FLAG, RowView } from '../../core/commands/row.ts';
import { decodeTypingSignal } from '../../core/wire/typing-signal.ts';
import { DELIVERY_HOLD_MS } from '../../api/validation/limits.ts';
import type { Connection } from './connection.ts';
import type { Feed } from '../../api/store-client/feed.ts';
import type { QualityMetrics } from './quality/quality.ts';
import { encodeReceiptsProto } from '../../api/codecs/hot-frames.ts';
import { PreviewFrames } from './preview-frames.ts';
import { toReceiptsFrame } from './receipt-frames.ts';
import type { RouteScopes } from '../../api/store-client/route-scopes.ts';
import type { Routes } from './routes.ts';
import { RowFrames } from './row-frames.ts';
import { encodeFrame, type Format } from './wire.ts';

interface FanOutOptions {
  readonly routes: Routes;
  readonly scopes: RouteScopes;
  readonly feed: Feed;
  readonly log: Logger;
  readonly quality: Pick<QualityMetrics, 'beginFanOut' | 'recordPush' | 'arrived'>;
  readonly nowMs: () => number;
  readonly wallMs: () => number;
  /** Called when a shard's feed has a gap. All connections then check for missed data. */
  readonly resync: (shard: number) => void;
  /** Reports the arrival position of one of this device's connections, which may be on another gateway. */
  readonly onArrival: (device: Uint8Array, arrival: Arrival) => void;
  readonly revoke: (user: Uint8Array, session: Uint8Array) => void;
  readonly onHint: (hint: Uint8Array) => void;
  readonly onDeviceQuery: (request: number, users: Uint8Array) => void;
}

export class FanOut {
  readonly #options: FanOutOptions;
  #deliveries = 0;
  #rows = 0;

  constructor(options: FanOutOptions) {
    this.#options = options;
  }

  /** Handles a record that is not a response to a request. The record's bytes are only valid until this method returns. */
  handleRecord(kind: RecordKind, at: number, slab: Slab): void {
    switch (kind) {
      case RECORD.row:
        return this.#handleRow(at, slab);
      case RECORD.conversation:
        return this.#handleConversation(at, slab);
      case RECORD.membership:
        return this.#handleMembership(at, slab);
      case RECORD.joinsConfirmed:
        return this.#options.scopes.onJoinsConfirmed(shardAt(slab, at), extraAt(slab, at));
      case RECORD.receipts:
        return this.#handleReceipts(at, slab);
      case RECORD.progress:
        return this.#options.feed.advance(shardAt(slab, at), positionAt(slab, at));
      case RECORD.resync:
        return this.#options.resync(shardAt(slab, at));
      case RECORD.arrival:
        return this.#handleArrival(payloadAt(slab, at));
      case RECORD.account:
        return this.#handleAccount(at, slab);
      case RECORD.typingOut:
        return this.#handleTyping(at, slab);
      case RECORD.hint:
        return this.#options.onHint(payloadAt(slab, at));
      case RECORD.deviceQuery:
        return this.#options.onDeviceQuery(requestAt(slab, at), payloadAt(slab, at));
      default:
        this.#options.log.warn('received a record of a kind that gateways do not support', {
          kind,
        });
    }
  }

  metrics(): readonly MetricSample[] {
    return [
      counter(
        'parley_gateway_rows_total',
        'Rows fanned out, counted on every gateway thread that has a connected member',
        this.#rows,
      ),
      counter(
        'parley_gateway_deliveries_total',
        'Rows and heads written to connections',
        this.#deliveries,
      ),
    ];
  }

  #handleRow(at: number, slab: Slab): void {
    const payload = payloadAt(slab, at);
    const handles = readHandles(payload);
    const isLargeGroup = (flagsAt(slab, at) & ROW_RECORD_FLAG.largeGroup) !== 0;
    const conversation = idAt(slab, at);
    const view = new RowView(payload, handles.end);
    const row = new RowFrames(view, {
      conversation,
      epoch: extraAt(slab, at),
      head: positionAt(slab, at),
      isLargeGroup,
      hold: (flagsAt(slab, at) & ROW_RECORD_FLAG.group) === 0 ? undefined : this.#getHold(view),
    });
    const { feed, routes, quality } = this.#options;
    this.#rows++;
    feed.recordPush(conversation, row.timeMs, isLargeGroup);
    const before = this.#deliveries;
    const isWatched = quality.beginFanOut(conversation, row);
    for (let i = 0; i < handles.count; i++)
      for (const connection of routes.getByHandle(u32At(payload, 4 + i * 4)))
        this.#deliver(connection, row, isWatched);
    quality.arrived(conversation, row, this.#deliveries - before);
  }

  /** The push worker decides on a mention at once, so that row's markers are not held. */
  #getHold(row: RowView): RowFrames['hold'] {
    const fromMs = this.#options.nowMs();
    const ageMs = Math.max(0, this.#options.wallMs() - row.timeMs);
    const hasMention = row.has(ROW_FLAG.mentionAll) || row.mentions.length > 0;
    return { fromMs, untilMs: hasMention ? fromMs : fromMs + DELIVERY_HOLD_MS - ageMs };
  }

  #deliver(connection: Connection, row: RowFrames, isWatched: boolean): void {
    const verdict = connection.protocol.deliver(row);
    if (verdict === 'none') return;
    this.#deliveries++;
    if (isWatched && verdict === 'full') this.#options.quality.recordPush(connection);
    connection.writeShared(row.getChunk(connection.socket.format, verdict));
  }

  #handleConversation(at: number, slab: Slab): void {
    const conversationId = encodeId('cnv', idAt(slab, at));
    const isRemoved = (flagsAt(slab, at) & CONVERSATION_FLAG.removed) !== 0;
    const bytes = isRemoved ? undefined : payloadAt(slab, at);
    if (!isRemoved) this.#options.scopes.include(handleAt(slab, at), idAt(slab, at));
    for (const connection of this.#options.routes.getByHandle(handleAt(slab, at))) {
      connection.protocol.conversation(conversationId, bytes);
      connection.perform();
    }
  }

  #handleMembership(at: number, slab: Slab): void {
    const { routes, scopes } = this.#options;
    const handle = handleAt(slab, at);
    const isScoped = scopes.has(handle);
    const conversation = idAt(slab, at).slice();
    const joinSequence = positionAt(slab, at);
    const sendsRows = joinSequence > 0 && scopes.include(handle, conversation);
    for (const connection of routes.getByHandle(handle)) {
      connection.protocol.onMembership({ conversation, joinSequence, sendsRows, isScoped });
      connection.perform();
    }
  }

  #handleReceipts(at: number, slab: Slab): void {
    const payload = payloadAt(slab, at);
    const handles = readHandles(payload);
    const conversation = idAt(slab, at);
    const receipts = decodeReceipts(new ByteReader(payload, handles.end));
    if (receipts.is === 'peer') this.#options.feed.recordPush(conversation, receipts.timeMs, false);
    const conversationId = encodeId('cnv', conversation);
    const encode = (format: Format): Buffer =>
      format === 'proto' && (receipts.is === 'me' || receipts.is === 'peer')
        ? encodeReceiptsProto(conversationId, receipts)
        : encodeFrame(format, toReceiptsFrame(conversationId, receipts));
    const chunks: Partial<Record<Format, Buffer>> = {};
    for (let i = 0; i < handles.count; i++)
      for (const connection of this.#options.routes.getByHandle(u32At(payload, 4 + i * 4))) {
        if (!connection.protocol.acceptsReceipts()) continue;
        if (receipts.is === 'me')
          connection.protocol.confirmMarkers(conversationId, receipts, this.#options.nowMs());
        const { format } = connection.socket;
        connection.writeShared((chunks[format] ??= encode(format)));
      }
  }

  #handleAccount(at: number, slab: Slab): void {
    const event = decodeAccountEvent(payloadAt(slab, at));
    const [connection] = this.#options.routes.getByHandle(handleAt(slab, at));
    const user = connection?.protocol.caller?.user;
    if (user !== undefined) this.#options.revoke(user, event.session);
  }

  #handleArrival(payload: Uint8Array): void {
    const { device, ...arrival } = decodeArrival(payload);
    this.#options.onArrival(device, arrival);
  }

  #handleTyping(at: number, slab: Slab): void {
    const payload = payloadAt(slab, at);
    const handles = readHandles(payload);
    const conversationId = encodeId('cnv', idAt(slab, at));
    const { user, isTyping, preview } = decodeTypingSignal(payload, handles.end);
    const who = { conversationId, userId: encodeId('usr', user) };
    const frames = preview && new PreviewFrames(who, isTyping, preview);
    const nowMs = this.#options.nowMs();
    for (let i = 0; i < handles.count; i++)
      for (const connection of this.#options.routes.getByHandle(u32At(payload, 4 + i * 4))) {
        if (frames === undefined) connection.protocol.typing(who, isTyping, nowMs);
        else deliverPreview(connection, frames, nowMs);
        connection.perform();
      }
  }
}

function deliverPreview(connection: Connection, frames: PreviewFrames, nowMs: number): void {
  const { protocol, socket } = connection;
  const offset = protocol.preview(frames, socket.bufferedBytes, nowMs);
  if (offset !== undefined) connection.writeShared(frames.getChunk(socket.format, offset));
}

interface Handles {
  readonly count: number;
  /** The payload offset at which the list of handles ends. */
  readonly end: number;
}

function readHandles(payload: Uint8Array): Handles {
  const count = u32At(payload, 0);
  return { count, end: 4 + count * 4 };
}
