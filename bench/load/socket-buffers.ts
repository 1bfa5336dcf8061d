/** All sockets of a load generator share one read buffer and one write buffer, which spares an allocation per system call. */
import type { OnReadOpts, Socket } from 'node:net';

const READ_BUFFER = Buffer.allocUnsafeSlow(256 * 1024);
const WRITE_BUFFER_BYTES = 1024 * 1024;
let writeBuffer = Buffer.alloc(0);

/** The bytes are valid only during the call. */
export type Reader = (bytes: Buffer) => void;

/** `parse` returns the number of bytes that it has consumed. It receives the remainder again with the next read. */
export function createReader(parse: (bytes: Buffer) => number): Reader {
  let rest: Buffer | undefined;
  return (received) => {
    const bytes = rest === undefined ? received : Buffer.concat([rest, received]);
    const used = parse(bytes);
    rest = used < bytes.length ? Buffer.from(bytes.subarray(used)) : undefined;
  };
}

/** Returns the `onread` option of a socket. */
export function readInPlace(read: Reader): OnReadOpts {
  return {
    buffer: READ_BUFFER,
    callback: (length) => {
      read(READ_BUFFER.subarray(0, length));
      return true;
    },
  };
}

/** Writes the parts with one system call. Strings are written as Latin-1. Every byte is XORed with `mask`. */
export function writeParts(socket: Socket, parts: readonly (Buffer | string)[], mask = 0): void {
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  if (length > writeBuffer.length)
    writeBuffer = Buffer.allocUnsafeSlow(Math.max(length, WRITE_BUFFER_BYTES));
  let at = 0;
  for (const part of parts) {
    if (typeof part === 'string') writeBuffer.write(part, at, 'latin1');
    else writeBuffer.set(part, at);
    at += part.length;
  }
  if (mask !== 0) applyMask(writeBuffer, length, mask);
  socket.write(writeBuffer.subarray(0, length));
  // The socket keeps the bytes that the kernel did not accept at once.
  if (socket.writableLength > 0) writeBuffer = writeBuffer.subarray(length);
}

function applyMask(bytes: Buffer, length: number, mask: number): void {
  const view = new DataView(bytes.buffer, bytes.byteOffset, length);
  const word = mask * 0x01010101;
  let at = 0;
  for (; at + 4 <= length; at += 4) view.setInt32(at, view.getInt32(at, true) ^ word, true);
  for (; at < length; at++) view.setUint8(at, view.getUint8(at) ^ mask);
}
