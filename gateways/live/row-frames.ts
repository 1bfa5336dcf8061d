/**
 * A connection can receive a row in one of three forms: in full, without its body (for the connection that sent it), or
 * as just an update to the conversation's head. Each form is encoded at most once per format.
 */
import { encodeId, encodeUuid } from '../../core/ids.ts';
import { isZero } from '../../core/bytes.ts';
import { BODY_KIND, ROW_FLAG, revealsDevice, type RowView } from '../../core/commands/row.ts';
import { messageIdRaw } from '../../core/portable/id-format.ts';
import { getCodec } from '../../proto/codec.ts';
import { ContentSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import type { ServerFrame } from '../../api/methods/contract.ts';
import type { RowEvent } from './protocol/contract.ts';
import {
  encodeRowJson,
  encodeRowProto,
  decodeTextContent,
  type RowFrameFields,
  type RowPlace,
} from '../../api/codecs/hot-frames.ts';
import { encodeFrame, type Format } from './wire.ts';

type RowForm = 'full' | 'stub' | 'head';

type RowFields = Omit<RowFrameFields, 'conversationId' | 'epoch' | 'head'>;

const contentCodec = getCodec(ContentSchema);

export class RowFrames implements RowEvent {
  readonly conversationId: string;
  readonly epoch: number;
  readonly head: number;
  readonly isLargeGroup: boolean;
  readonly hold: RowEvent['hold'];
  readonly sequence: number;
  readonly timeMs: number;
  readonly device: Uint8Array;
  readonly outbox: Uint8Array;
  readonly #view: RowView;
  readonly #place: RowPlace;
  /** Indexed by `getChunkIndex`. */
  readonly #chunks = new Array<Buffer | undefined>(6);
  #body: Uint8Array | undefined;
  #cachedFields: RowFields | undefined;

  /** The row is read in place, so it must be encoded before its slab is released. */
  constructor(row: RowView, place: RowPlace & Pick<RowEvent, 'isLargeGroup' | 'hold'>) {
    this.#view = row;
    this.#place = place;
    this.conversationId = encodeId('cnv', place.conversation);
    this.epoch = place.epoch;
    this.head = place.head;
    this.isLargeGroup = place.isLargeGroup;
    this.hold = place.hold;
    this.sequence = row.sequence;
    this.timeMs = row.timeMs;
    this.device = row.device;
    this.outbox = row.outbox;
  }

  get clientMessageId(): Uint8Array {
    return this.#view.clientMessageId;
  }

  getChunk(format: Format, form: RowForm): Buffer {
    return (this.#chunks[getChunkIndex(format, form)] ??=
      form === 'head'
        ? encodeFrame(format, this.#buildHeadFrame())
        : this.#encodeRow(format, form));
  }

  #encodeRow(format: Format, form: 'full' | 'stub'): Buffer {
    const { conversationId, epoch, head } = this;
    // The sender needs the body of an expiring message, because the server may have added the conversation's timer.
    const isBare = (form === 'stub' && this.#view.dueMs === 0) || this.#view.has(ROW_FLAG.redacted);
    const body = isBare ? undefined : this.#getBody();
    if (format === 'proto') return encodeRowProto(this.#view, this.#place, body);
    const fields = this.#getFields();
    // Spreading `fields` would take V8's slow path.
    const parts = {
      conversationId,
      epoch,
      head,
      sequence: fields.sequence,
      timeMs: fields.timeMs,
      senderUserId: fields.senderUserId,
      senderDeviceId: fields.senderDeviceId,
      outboxId: fields.outboxId,
      clientSeq: fields.clientSeq,
      clientMessageId: fields.clientMessageId,
    };
    return encodeRowJson(parts, body === undefined ? undefined : encodeContentJson(body));
  }

  /** Returns the frame that reports the conversation's new head. The frame includes the row only if it is a message. */
  #buildHeadFrame(): ServerFrame {
    const row = this.#view;
    const { conversationId, epoch, head, sequence, timeMs } = this;
    const lastMessage =
      row.has(ROW_FLAG.countable) || isImportedMessage(row)
        ? {
            lastMessage: {
              ...this.#getFields(),
              content: this.#getBody(),
              changeSequence: sequence,
              messageId: encodeId('msg', messageIdRaw(timeMs, sequence, this.#place.conversation)),
            },
          }
        : {};
    const item = { conversationId, epoch, head, messageCount: row.ordinal, ...lastMessage };
    return { heads: { items: [item] } };
  }

  #getFields(): RowFields {
    this.#cachedFields ??= this.#readFields();
    return this.#cachedFields;
  }

  #readFields(): RowFields {
    const row = this.#view;
    const { sender } = row;
    const { device, outbox, clientMessageId } = this;
    const hasOutbox = row.has(ROW_FLAG.outbox);
    return {
      sequence: this.sequence,
      timeMs: this.timeMs,
      senderUserId: isZero(sender) ? '' : encodeId('usr', sender),
      senderDeviceId: isZero(device) || !revealsDevice(row) ? '' : encodeId('dev', device),
      outboxId: hasOutbox ? encodeUuid(outbox) : '',
      clientSeq: row.clientSeq,
      clientMessageId: isZero(clientMessageId) ? '' : encodeUuid(clientMessageId),
    };
  }

  #getBody(): Uint8Array {
    this.#body ??= getContentBytes(this.#view);
    return this.#body;
  }
}

function getChunkIndex(format: Format, form: RowForm): number {
  return (format === 'proto' ? 0 : 3) + (form === 'full' ? 0 : form === 'stub' ? 1 : 2);
}

/**
 * Returns a row's body in the form that is sent to clients. A control row's target is replaced with the resolved
 * sequence number.
 */
function getContentBytes(row: RowView): Uint8Array {
  if (!AIMED.has(row.bodyKind)) return row.body;
  const content = contentCodec.decode(row.body);
  const aimed = content.edit ?? content.delete ?? content.reaction ?? content.pin;
  if (aimed === undefined || (aimed.target?.clientSeq ?? 0) === 0) return row.body;
  aimed.target = { sequence: row.target, clientSeq: 0 };
  return contentCodec.encode(content);
}

/** An imported message does not count as unread, but conversation lists show it as the last message. */
function isImportedMessage(row: RowView): boolean {
  if (row.bodyKind !== BODY_KIND.message || row.has(ROW_FLAG.threadOnly)) return false;
  return contentCodec.decode(row.body).message?.origin !== undefined;
}

const AIMED: ReadonlySet<number> = new Set([
  BODY_KIND.edit,
  BODY_KIND.delete,
  BODY_KIND.reaction,
  BODY_KIND.pin,
]);

/** Encodes content as JSON. */
function encodeContentJson(body: Uint8Array): string {
  const text = decodeTextContent(body);
  if (text !== undefined) return `{"message":{"text":{"body":${JSON.stringify(text)}}}}`;
  return JSON.stringify(contentCodec.toJson(body));
}
