/**
 * Every generated message starts with a stamp: `~P`, a key that is unique on the machine, the time of the send and `~`.
 * A group message is read hundreds of times, so the readers create no strings.
 */
const PROCESS = `${process.pid.toString(36).padStart(5, '0')}.`;
const KEY_AT = 2;
const SERIAL_AT = KEY_AT + PROCESS.length;
const TIME_AT = 22;
const TIME_END = 42;
const TEMPLATE = Buffer.from(`${`~P${PROCESS}`.padEnd(TIME_END)}~`);
const ZERO = 0x30;

/** A message that is too short for the stamp gets a part of it, and its deliveries are not counted. */
export function writeStamp(text: Buffer, serial: number, sentMs: number): void {
  TEMPLATE.copy(text);
  writeDigits(text, TIME_AT, serial);
  writeDigits(text, TIME_END, Math.round(sentMs * 1000));
}

/** Returns the offset of the stamp, or -1. */
export function findStamp(bytes: Buffer, start: number, end: number): number {
  for (let at = start; at + TEMPLATE.length <= end; at++)
    if (bytes[at] === TEMPLATE[0] && bytes[at + 1] === TEMPLATE[1]) return at;
  return -1;
}

/** Returns -1 if another process sent the message. */
export function readSerial(bytes: Buffer, stamp: number): number {
  for (let i = KEY_AT; i < SERIAL_AT; i++) if (bytes[stamp + i] !== TEMPLATE[i]) return -1;
  return readDigits(bytes, stamp + TIME_AT);
}

export function readSentMs(bytes: Buffer, stamp: number): number {
  return readDigits(bytes, stamp + TIME_END) / 1000;
}

/** Reads the decimal number that ends before `end`. */
export function readDigits(bytes: Buffer, end: number): number {
  let value = 0;
  for (let at = end - 1, scale = 1; ; at--, scale *= 10) {
    const digit = (bytes[at] ?? 0) - ZERO;
    if (digit < 0 || digit > 9) return value;
    value += digit * scale;
  }
}

function writeDigits(bytes: Buffer, end: number, value: number): void {
  for (let at = end - 1, rest = value; rest > 0; at--) {
    const tens = Math.floor(rest / 10);
    bytes[at] = ZERO + (rest - tens * 10);
    rest = tens;
  }
}
