/**
 * A Link between two threads in the same process. Slabs are transferred rather than copied. Among the messages on the
 * port, a number is a credit, an array of buffers contains returned slabs, and a Uint8Array or null is the close
 * reason.
 */
import type { MessagePort } from 'node:worker_threads';
import type { ParleyError } from '../../core/errors.ts';
import { invariant } from '../../core/invariant.ts';
import type { LinkEvents } from '../../core/wire/link.ts';
import { decodeError, encodeError } from '../../core/wire/link-payload.ts';
import { SLAB_BYTES, Slab } from '../../core/wire/record.ts';
import { CreditWindow, type RelayLink } from './credit-window.ts';

type PortMessage = ArrayBuffer | ArrayBuffer[] | number | Uint8Array | null;

/** Return slabs in batches, because the overhead of posting a small message outweighs its payload. */
const GIVEN_BACK_AT_ONCE = 8;

export class MessagePortLink implements RelayLink {
  readonly #port: MessagePort;
  readonly #window = new CreditWindow();
  #spent: ArrayBuffer[] = [];
  #events: LinkEvents | undefined;
  #isClosed = false;

  readonly #isRelay: boolean;

  /** `isRelay` means that this thread only forwards slabs, including other threads' empty slabs. */
  constructor(port: MessagePort, { isRelay = false }: { readonly isRelay?: boolean } = {}) {
    this.#port = port;
    this.#isRelay = isRelay;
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
    this.#port.on('message', (message: PortMessage) => this.#onMessage(message, events));
    // The thread at the other end exited without closing the Link.
    this.#port.on('close', () => this.#finish(undefined));
  }

  send(slab: Slab): void {
    if (this.#isClosed) return;
    const bytes = slab.used;
    this.#port.postMessage(slab.buffer, [slab.buffer]);
    const overrun = this.#window.recordSent(bytes);
    if (overrun !== undefined) this.close(overrun);
  }

  recycle(slab: Slab): void {
    if (this.#isClosed || slab.buffer.byteLength !== SLAB_BYTES) return;
    if (slab.isEmpty && !this.#isRelay) return;
    slab.clear();
    this.#spent.push(slab.buffer);
    if (this.#spent.length < GIVEN_BACK_AT_ONCE) return;
    const spent = this.#spent;
    this.#spent = [];
    this.#port.postMessage(spent, spent);
  }

  withholdCredits(isOn: boolean): void {
    this.#window.isWithholding = isOn;
    this.#credit(this.#window.recordConsumed(0));
  }

  close(reason?: ParleyError): void {
    if (this.#isClosed) return;
    this.#port.postMessage(reason === undefined ? null : encodeError(reason));
    this.#finish(reason);
    this.#port.close();
  }

  #onMessage(message: PortMessage, events: LinkEvents): void {
    if (this.#isClosed) return;
    if (typeof message === 'number') {
      if (this.#window.addCredit(message)) events.onWritable();
      return;
    }
    if (message === null || message instanceof Uint8Array) {
      this.#finish(message === null ? undefined : decodeError(message));
      this.#port.close();
      return;
    }
    if (Array.isArray(message)) {
      for (const buffer of message) events.onSlab(new Slab(buffer));
      return;
    }
    const slab = new Slab(message);
    const credit = this.#window.recordConsumed(slab.used);
    events.onSlab(slab);
    this.#credit(credit);
  }

  #credit(bytes: number): void {
    if (bytes > 0 && !this.#isClosed) this.#port.postMessage(bytes);
  }

  #finish(reason: ParleyError | undefined): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#events?.closed(reason);
  }
}
