/**
 * The stream between a relay and a gateway thread. A record has a payload length, a socket number, a type and the
 * payload. Records are written together at the end of an event loop iteration.
 */
import type { Socket } from 'node:net';
import { createReader, writeParts, type Reader } from '../../../load/socket-buffers.ts';

/** Names the folder of the relays' Unix sockets, for the node. */
export const FOLDER_VARIABLE = 'BENCH_RELAY_FOLDER';
/** The payload of `open` is the subprotocol. That of `close` is the close code as text, or empty to terminate. */
export const RECORD = { open: 0, text: 1, binary: 2, close: 3 } as const;

const HEADER_BYTES = 9;
const BATCH_BYTES_MAX = 256 * 1024;
const UNWRITTEN_BYTES_MAX = 64 * 1024 * 1024;

/** The payload is valid only during the call. */
export type OnRecord = (id: number, type: number, payload: Buffer) => void;

export function createRecordReader(onRecord: OnRecord): Reader {
  return createReader((bytes) => {
    let at = 0;
    while (at + HEADER_BYTES <= bytes.length) {
      const end = at + HEADER_BYTES + bytes.readUInt32LE(at);
      if (end > bytes.length) break;
      const payload = bytes.subarray(at + HEADER_BYTES, end);
      onRecord(bytes.readUInt32LE(at + 4), bytes.readUInt8(at + 8), payload);
      at = end;
    }
    return at;
  });
}

export class RecordWriter {
  readonly #stream: Socket;
  #batch = Buffer.allocUnsafeSlow(BATCH_BYTES_MAX);
  #size = 0;

  constructor(stream: Socket) {
    this.#stream = stream;
  }

  /** True while the reader has left the kernel's buffer full. */
  get isBlocked(): boolean {
    return this.#stream.writableLength > 0;
  }

  write(id: number, type: number, payload: Uint8Array | string): void {
    const length = Buffer.byteLength(payload);
    if (this.#size + HEADER_BYTES + length > this.#batch.length) this.flush();
    if (HEADER_BYTES + length > this.#batch.length)
      this.#batch = Buffer.allocUnsafeSlow(HEADER_BYTES + length);
    if (this.#size === 0) setImmediate(this.flush);
    const batch = this.#batch;
    batch.writeUInt32LE(length, this.#size);
    batch.writeUInt32LE(id, this.#size + 4);
    batch.writeUInt8(type, this.#size + 8);
    if (typeof payload === 'string') batch.write(payload, this.#size + HEADER_BYTES);
    else batch.set(payload, this.#size + HEADER_BYTES);
    this.#size += HEADER_BYTES + length;
  }

  /** Destroys the stream if its reader has fallen too far behind. */
  readonly flush = (): void => {
    if (this.#size > 0 && this.#stream.writable)
      writeParts(this.#stream, [this.#batch.subarray(0, this.#size)]);
    this.#size = 0;
    if (this.#stream.writableLength > UNWRITTEN_BYTES_MAX)
      this.#stream.destroy(
        new RangeError('a relay or its gateway thread has stopped reading: use fewer users'),
      );
  };
}
