/**
 * Hand-written protobuf encoding and decoding for the frames that a load generator needs. A general-purpose codec would
 * compete with the server for CPU and skew the measurements.
 */

/** A writer for a length-delimited protobuf message. */
class ProtoWriter {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(size: number) {
    this.#bytes = Buffer.allocUnsafe(size);
  }

  varint(value: number): this {
    let rest = value;
    while (rest >= 128) {
      this.#bytes[this.#at++] = (rest % 128) + 128;
      rest = Math.floor(rest / 128);
    }
    this.#bytes[this.#at++] = rest;
    return this;
  }

  number(field: number, value: number): this {
    return value === 0 ? this : this.varint(field * 8).varint(value);
  }

  /** Starts a length-delimited field. */
  open(field: number, length: number): this {
    return this.varint(field * 8 + 2).varint(length);
  }

  bytes(field: number, value: Buffer): this {
    this.open(field, value.length);
    this.#at += value.copy(this.#bytes, this.#at);
    return this;
  }

  text(field: number, value: string): this {
    this.open(field, value.length);
    this.#at += this.#bytes.write(value, this.#at, 'latin1');
    return this;
  }

  finish(): Buffer {
    return this.#at === this.#bytes.length ? this.#bytes : this.#bytes.subarray(0, this.#at);
  }
}

function encodeDelimited(frame: Buffer): Buffer {
  return Buffer.concat([new ProtoWriter(5).varint(frame.length).finish(), frame]);
}

/** Encodes a hello frame. The client resumes only if a sync token is given. */
export function encodeHello(token: string, syncToken = ''): Buffer {
  const hello = new ProtoWriter(token.length + syncToken.length + 24).text(1, token);
  if (syncToken !== '')
    hello.bytes(4, new ProtoWriter(syncToken.length + 8).text(1, syncToken).finish());
  const body = hello.finish();
  return encodeDelimited(new ProtoWriter(body.length + 16).number(1, 1).bytes(2, body).finish());
}

/** Encodes an auth frame, which supplies a new access token before the connection's current token expires. */
export function encodeAuth(token: string): Buffer {
  return encodeDelimited(
    new ProtoWriter(token.length + 32)
      .bytes(8, new ProtoWriter(token.length + 8).text(1, token).finish())
      .finish(),
  );
}

export interface OutgoingSend {
  readonly id: number;
  readonly to: string;
  readonly outboxId: string;
  readonly clientSeq: number;
  readonly after: number;
  readonly clientMessageId: string;
  readonly text: Buffer;
  /** An encoded `Content` that replaces `text` in a send with an outbox. */
  readonly content?: Buffer | undefined;
}

const sizeVarint = (value: number): number =>
  value < 128 ? 1 : 1 + sizeVarint(Math.floor(value / 128));
const sizeNumber = (value: number): number => (value === 0 ? 0 : 1 + sizeVarint(value));
const sizeField = (length: number): number => 1 + sizeVarint(length) + length;

/** Encodes a send frame up to its last field's value, which is `content` or `text`, so that the value is not copied. */
export function encodeSendHead(send: OutgoingSend): Buffer {
  const request = sizeOutboxSend(send);
  const frame = sizeNumber(send.id) + sizeField(request);
  const out = new ProtoWriter(sizeVarint(frame) + frame - (send.content ?? send.text).length);
  return writeOutboxHead(out.varint(frame).number(1, send.id).open(3, request), send).finish();
}

/** A gRPC message starts with a compression flag and a four-byte length. */
const GRPC_PREFIX_BYTES = 5;

export function encodePublish(userId: string, send: OutgoingSend): Buffer {
  const request = encodeOutboxSend(send);
  return frameGrpc(new ProtoWriter(request.length + 64).text(1, userId).bytes(2, request).finish());
}

export function encodeSubscribe(conversations: readonly string[]): Buffer {
  const out = new ProtoWriter(conversations.length * 64);
  for (const id of conversations) out.open(1, sizeField(id.length)).text(1, id);
  return frameGrpc(out.finish());
}

/** Returns a function that takes a stream's chunks. */
export function createGrpcReader(
  onMessage: (message: ProtoReader, bytes: Buffer) => void,
): (chunk: Buffer) => void {
  let unparsed: Buffer = Buffer.alloc(0);
  return (chunk) => {
    const bytes = unparsed.length === 0 ? chunk : Buffer.concat([unparsed, chunk]);
    let at = 0;
    while (at + GRPC_PREFIX_BYTES <= bytes.length) {
      const end = at + GRPC_PREFIX_BYTES + bytes.readUInt32BE(at + 1);
      if (end > bytes.length) break;
      onMessage(new ProtoReader(bytes, at + GRPC_PREFIX_BYTES, end), bytes);
      at = end;
    }
    unparsed = bytes.subarray(at);
  };
}

function frameGrpc(message: Buffer): Buffer {
  const framed = Buffer.allocUnsafe(GRPC_PREFIX_BYTES + message.length);
  framed.writeUInt8(0);
  message.copy(framed, framed.writeUInt32BE(message.length, 1));
  return framed;
}

function encodeOutboxSend(send: OutgoingSend): Buffer {
  const tail = send.content ?? send.text;
  const head = writeOutboxHead(new ProtoWriter(sizeOutboxSend(send) - tail.length), send);
  return Buffer.concat([head.finish(), tail]);
}

function sizeOutboxSend(send: OutgoingSend): number {
  return (
    sizeField(send.to.length) +
    sizeField(send.outboxId.length) +
    sizeNumber(send.clientSeq) +
    sizeNumber(send.after) +
    sizeField(send.clientMessageId.length) +
    sizeField(send.content?.length ?? sizeField(sizeField(sizeField(send.text.length))))
  );
}

function writeOutboxHead(out: ProtoWriter, send: OutgoingSend): ProtoWriter {
  out
    .text(1, send.to)
    .text(2, send.outboxId)
    .number(3, send.clientSeq)
    .number(4, send.after)
    .text(5, send.clientMessageId);
  if (send.content !== undefined) return out.open(6, send.content.length);
  const text = sizeField(send.text.length);
  const message = sizeField(text);
  return out.open(6, sizeField(message)).open(1, message).open(1, text).open(1, send.text.length);
}

/** Encodes delivery or read markers, given as (conversation, sequence number) pairs. */
export function encodeReceipt(
  epoch: number,
  marks: Iterable<readonly [string, number]>,
  kind: 'delivered' | 'read' = 'delivered',
): Buffer {
  const parts: Buffer[] = [];
  for (const [conversation, sequence] of marks)
    parts.push(
      new ProtoWriter(80)
        .bytes(
          kind === 'read' ? 3 : 2,
          new ProtoWriter(64).text(1, conversation).number(2, epoch).number(3, sequence).finish(),
        )
        .finish(),
    );
  const report = Buffer.concat(parts);
  return encodeDelimited(new ProtoWriter(report.length + 16).bytes(5, report).finish());
}

export function encodeTyping(conversation: string): Buffer {
  const typing = new ProtoWriter(80).text(1, conversation).text(2, 'typing').finish();
  return encodeDelimited(new ProtoWriter(96).bytes(6, typing).finish());
}

/** Encodes a unary method call as a frame. */
export function encodeCall(id: number, method: string, request: Buffer): Buffer {
  const call = new ProtoWriter(request.length + 80).text(1, method).bytes(2, request).finish();
  return encodeDelimited(new ProtoWriter(call.length + 24).number(1, id).bytes(4, call).finish());
}

export function encodeFocus(
  conversations: readonly string[],
  users: readonly string[] = [],
): Buffer {
  const focus = new ProtoWriter(40 * (conversations.length + users.length) + 8);
  for (const conversation of conversations) focus.text(1, conversation);
  for (const user of users) focus.text(2, user);
  const body = focus.finish();
  return encodeDelimited(new ProtoWriter(body.length + 16).bytes(7, body).finish());
}

/** The `pong` that a client must send in response to the server's ping. */
export const PONG: Buffer = encodeDelimited(new ProtoWriter(8).bytes(10, Buffer.alloc(0)).finish());

export function encodeSetPresence(status: string): Buffer {
  return new ProtoWriter(16).text(1, status).finish();
}

/** Iterates over the fields of a protobuf message without building objects. */
export class ProtoReader {
  field = 0;
  wire = 0;
  /** The value of a varint field, or the start offset of a length-delimited field. */
  value = 0;
  /** The end offset of a length-delimited field. */
  until = 0;
  readonly #bytes: Buffer;
  #at: number;
  readonly #end: number;

  constructor(bytes: Buffer, start: number, end: number) {
    this.#bytes = bytes;
    this.#at = start;
    this.#end = end;
  }

  next(): boolean {
    if (this.#at >= this.#end) return false;
    const tag = this.#varint();
    this.field = Math.floor(tag / 8);
    this.wire = tag % 8;
    if (this.wire === 0) this.value = this.#varint();
    else if (this.wire === 2) {
      const length = this.#varint();
      this.value = this.#at;
      this.until = this.#at + length;
      this.#at = this.until;
    } else throw new TypeError(`unsupported wire type ${this.wire}`);
    return true;
  }

  /** Advances to the next varint-delimited frame and sets `value` and `until` to its bounds. */
  nextDelimited(): boolean {
    if (this.#at >= this.#end) return false;
    const length = this.#varint();
    this.value = this.#at;
    this.until = this.#at + length;
    this.#at = this.until;
    return true;
  }

  nested(): ProtoReader {
    return new ProtoReader(this.#bytes, this.value, this.until);
  }

  text(): string {
    return this.#bytes.toString('latin1', this.value, this.until);
  }

  #varint(): number {
    let value = 0;
    let scale = 1;
    for (;;) {
      const byte = this.#bytes[this.#at++] ?? 0;
      value += (byte & 127) * scale;
      if (byte < 128) return value;
      scale *= 128;
    }
  }
}

/** ServerFrame field numbers. */
export const SERVER = {
  id: 1,
  ready: 2,
  commit: 3,
  result: 4,
  error: 5,
  rows: 6,
  heads: 7,
  conversations: 8,
  receipts: 9,
  presence: 11,
  typing: 12,
  caughtUp: 14,
  gap: 15,
  auth: 18,
  close: 19,
  ping: 20,
} as const;
