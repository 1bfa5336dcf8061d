/**
 * A Link that sends slabs to another process as frames, over any transport. A frame consists of a slab's used bytes,
 * which start with their length. A frame whose first word is 0 is a control frame: word 1 is the kind, word 2 is the
 * value, and a close frame is followed by its details.
 */
import { ParleyError } from '../../core/errors.ts';
import { invariant } from '../../core/invariant.ts';
import type { LinkEvents } from '../../core/link.ts';
import { decodeError, encodeError } from '../../core/link-payload.ts';
import { SLAB_BYTES, isWholeSlab, type Slab } from '../../core/record.ts';
import { CreditWindow, type RelayLink } from './credit-window.ts';

const PROTOCOL_VERSION = 1;
const CONTROL = { hello: 1, credit: 2, close: 3 } as const;
const CONTROL_BYTES = 12;

/** A transport that delivers frames to the peer in order. */
export interface FrameCarrier {
  /** May call `written`, but only once the bytes are no longer needed. */
  write(frame: Buffer, written?: () => void): void;
  /** Flushes pending writes, then closes. */
  end(): void;
  /** Calls `arrived` for each frame received from now on. Each frame is at the start of its own slab. */
  listen(arrived: (slab: Slab, bytes: number) => void): void;
  /** Takes back a slab that has been read, to reuse it for the next frame. */
  recycle(slab: Slab): void;
}

export class FramedLink implements RelayLink {
  readonly #carrier: FrameCarrier;
  readonly #window = new CreditWindow();
  #events: LinkEvents | undefined;
  #isClosed = false;

  constructor(carrier: FrameCarrier) {
    this.#carrier = carrier;
    carrier.write(control(CONTROL.hello, PROTOCOL_VERSION));
  }

  get isWritable(): boolean {
    return !this.#isClosed && this.#window.isWritable;
  }

  get bytesUnderWay(): number {
    return this.#window.bytesUnderWay;
  }

  listen(events: LinkEvents): void {
    invariant(this.#events === undefined, 'link.listened-once');
    this.#events = events;
    this.#carrier.listen((slab, bytes) => this.#arrived(slab, bytes, events));
  }

  send(slab: Slab): void {
    if (this.#isClosed) return;
    const { used } = slab;
    this.#carrier.write(Buffer.from(slab.buffer, 0, used), () => this.#written(slab));
    const overrun = this.#window.sent(used);
    if (overrun !== undefined) this.close(overrun);
  }

  giveBack(slab: Slab): void {
    if (slab.buffer.byteLength === SLAB_BYTES) this.#carrier.recycle(slab);
  }

  withholdCredits(isOn: boolean): void {
    this.#window.isWithholding = isOn;
    this.#credit(this.#window.consumed(0));
  }

  close(reason?: ParleyError): void {
    if (this.#isClosed) return;
    const detail = reason === undefined ? new Uint8Array(0) : encodeError(reason);
    this.#carrier.write(Buffer.concat([control(CONTROL.close, 0), detail]));
    this.#ended(reason);
  }

  /** Called when the transport fails or the peer closes it without a close frame. */
  broken(cause: unknown): void {
    this.#ended(
      new ParleyError('SHARD_UNAVAILABLE', 'the link to another node was lost', {}, { cause }),
    );
  }

  /** Returns the slab to the sender for reuse. */
  #written(slab: Slab): void {
    if (this.#isClosed || slab.buffer.byteLength !== SLAB_BYTES) return;
    slab.empty();
    this.#events?.slab(slab);
  }

  #arrived(slab: Slab, bytes: number, events: LinkEvents): void {
    if (this.#isClosed) return;
    if (bytes < CONTROL_BYTES) {
      this.close(new ParleyError('MALFORMED', 'a link frame is too short'));
      return;
    }
    if (slab.words[0] === 0) {
      this.#controlled(slab, bytes, events);
      return;
    }
    if (!isWholeSlab(slab, bytes)) {
      this.close(new ParleyError('MALFORMED', 'a link frame contains an incomplete record'));
      return;
    }
    slab.used = bytes;
    const credit = this.#window.consumed(bytes);
    events.slab(slab);
    this.#credit(credit);
  }

  #credit(bytes: number): void {
    if (bytes > 0 && !this.#isClosed) this.#carrier.write(control(CONTROL.credit, bytes));
  }

  #controlled(slab: Slab, bytes: number, events: LinkEvents): void {
    const [, kind = 0, value = 0] = slab.words;
    if (kind === CONTROL.credit) {
      if (this.#window.credited(value)) events.writable();
    } else if (kind === CONTROL.close) {
      const detail = slab.bytes.slice(CONTROL_BYTES, bytes);
      this.#ended(detail.length === 0 ? undefined : reasonIn(detail));
    } else if (kind === CONTROL.hello && value !== PROTOCOL_VERSION) {
      this.close(
        new ParleyError(
          'PROTOCOL_UNSUPPORTED',
          `the other node uses link protocol version ${value}, but this node uses ${PROTOCOL_VERSION}`,
        ),
      );
    }
  }

  #ended(reason: ParleyError | undefined): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#events?.closed(reason);
    this.#carrier.end();
  }
}

function reasonIn(detail: Uint8Array): ParleyError {
  try {
    return decodeError(detail);
  } catch (cause) {
    return new ParleyError('MALFORMED', 'the other node sent an unreadable error', {}, { cause });
  }
}

function control(kind: number, value: number): Buffer {
  const frame = Buffer.alloc(CONTROL_BYTES);
  frame.writeUInt32LE(kind, 4);
  frame.writeUInt32LE(value, 8);
  return frame;
}
