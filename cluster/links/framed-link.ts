/**
 * A Link that sends slabs to another process as frames, over any transport. A frame consists of the used portion of a
 * slab, which starts with its own length. If the first word is 0, the frame is a control frame, where word 1 is the
 * kind and word 2 is the value. In a close frame, these are followed by the details.
 */
import { ParleyError } from '../../core/errors.ts';
import { invariant } from '../../core/invariant.ts';
import type { LinkEvents } from '../../core/wire/link.ts';
import { decodeError, encodeError } from '../../core/wire/link-payload.ts';
import { SLAB_BYTES, Slab, isCompleteSlab } from '../../core/wire/record.ts';
import { CreditWindow, type RelayLink } from './credit-window.ts';

const PROTOCOL_VERSION = 1;
const CONTROL = { hello: 1, credit: 2, close: 3 } as const;
export const CONTROL_BYTES = 12;

/** A transport that delivers frames to the peer in order. */
export interface FrameTransport {
  /** The transport may call `written`, but only once it no longer needs the bytes. */
  write(frame: Buffer, written?: () => void): void;
  /** Flushes pending writes, then closes. */
  end(): void;
  /** Calls `arrived` for each frame received from now on. Each frame is placed at the start of its own slab. */
  listen(arrived: (slab: Slab, bytes: number) => void): void;
  /** Returns a slab to the transport after it has been read, so that it can be reused for the next frame. */
  recycle(slab: Slab): void;
  /** True if the transport would have to allocate a slab for the next frame. */
  readonly needsSlab?: boolean;
}

export class FramedLink implements RelayLink {
  readonly #transport: FrameTransport;
  readonly #window = new CreditWindow();
  #events: LinkEvents | undefined;
  #isClosed = false;

  constructor(transport: FrameTransport) {
    this.#transport = transport;
    transport.write(encodeControl(CONTROL.hello, PROTOCOL_VERSION));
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
    this.#transport.listen((slab, bytes) => this.#onFrame(slab, bytes, events));
  }

  send(slab: Slab): void {
    if (this.#isClosed) return;
    const { used } = slab;
    this.#transport.write(Buffer.from(slab.buffer, 0, used), () => this.#onWritten(slab));
    const overrun = this.#window.recordSent(used);
    if (overrun !== undefined) this.close(overrun);
  }

  recycle(slab: Slab): void {
    if (slab.buffer.byteLength !== SLAB_BYTES) return;
    // Detach the views of held payloads, so that they can never show the next frame. The transfer copies nothing.
    this.#transport.recycle(slab.wasHeld ? new Slab(slab.buffer.transfer()) : slab);
  }

  withholdCredits(isOn: boolean): void {
    this.#window.isWithholding = isOn;
    this.#credit(this.#window.recordConsumed(0));
  }

  close(reason?: ParleyError): void {
    if (this.#isClosed) return;
    const detail = reason === undefined ? new Uint8Array(0) : encodeError(reason);
    this.#transport.write(Buffer.concat([encodeControl(CONTROL.close, 0), detail]));
    this.#finish(reason);
  }

  /** Called when the transport fails or the peer closes it without a close frame. */
  onTransportError(cause: unknown): void {
    this.#finish(
      new ParleyError('SHARD_UNAVAILABLE', 'the link to another node was lost', {}, { cause }),
    );
  }

  /** Returns the slab to the sender for reuse, unless the transport has none left. */
  #onWritten(slab: Slab): void {
    if (this.#isClosed || slab.buffer.byteLength !== SLAB_BYTES) return;
    slab.clear();
    if (this.#transport.needsSlab === true) this.#transport.recycle(slab);
    else this.#events?.onSlab(slab);
  }

  #onFrame(slab: Slab, bytes: number, events: LinkEvents): void {
    if (this.#isClosed) return;
    if (bytes < CONTROL_BYTES) {
      this.close(new ParleyError('MALFORMED', 'a link frame is too short'));
      return;
    }
    if (slab.words[0] === 0) {
      this.#onControlFrame(slab, bytes, events);
      this.recycle(slab);
      return;
    }
    if (!isCompleteSlab(slab, bytes)) {
      this.close(new ParleyError('MALFORMED', 'a link frame contains an incomplete record'));
      return;
    }
    slab.used = bytes;
    const credit = this.#window.recordConsumed(bytes);
    events.onSlab(slab);
    this.#credit(credit);
  }

  #credit(bytes: number): void {
    if (bytes > 0 && !this.#isClosed) this.#transport.write(encodeControl(CONTROL.credit, bytes));
  }

  #onControlFrame(slab: Slab, bytes: number, events: LinkEvents): void {
    const [, kind = 0, value = 0] = slab.words;
    if (kind === CONTROL.credit) {
      if (this.#window.addCredit(value)) events.onWritable();
    } else if (kind === CONTROL.close) {
      const detail = slab.bytes.slice(CONTROL_BYTES, bytes);
      this.#finish(detail.length === 0 ? undefined : decodeCloseReason(detail));
    } else if (kind === CONTROL.hello && value !== PROTOCOL_VERSION) {
      this.close(
        new ParleyError(
          'PROTOCOL_UNSUPPORTED',
          `the other node uses link protocol version ${value}, but this node uses ${PROTOCOL_VERSION}`,
        ),
      );
    }
  }

  #finish(reason: ParleyError | undefined): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#events?.closed(reason);
    this.#transport.end();
  }
}

function decodeCloseReason(detail: Uint8Array): ParleyError {
  try {
    return decodeError(detail);
  } catch (cause) {
    return new ParleyError('MALFORMED', 'the other node sent an unreadable error', {}, { cause });
  }
}

export function encodeControl(kind: number, value = 0): Buffer {
  const frame = Buffer.alloc(CONTROL_BYTES);
  frame.writeUInt32LE(kind, 4);
  frame.writeUInt32LE(value, 8);
  return frame;
}
