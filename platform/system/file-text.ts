/** Reads text files with any line endings. The readers reject with an EncodingError if a file breaks the rule in strict-decoder.ts. */
import { readFileSync } from 'node:fs';
import { decodeText, EncodingError, getKeyEncoding } from '../../core/decode-text.ts';
import { readByteOrderMark } from '../../core/portable/text/strict-decoder.ts';

export interface FileLine {
  /** 1-based. */
  readonly number: number;
  /** Undefined if the line is longer than LINE_BYTES_MAX. */
  readonly text: string | undefined;
}

export const LINE_BYTES_MAX: number = 16 * 1024 * 1024;
/** Limitation: the maximum size of a file that must be read in full, such as one day of a channel in a Slack export. */
export const WHOLE_BYTES_MAX: number = 128 * 1024 * 1024;

const LF = 10;
const CR = 13;

/**
 * An existing secret must keep its value, and it may consist of random bytes that start like UTF-16. So the file is
 * never rejected, and UTF-16 is converted only if the result looks like text.
 */
export function readSecretFile(path: string): string {
  const bytes = readFileSync(path);
  const text = new TextDecoder(getKeyEncoding(bytes)).decode(bytes);
  return /^[\t-\r -~\xa0-\u052f]*$/.test(text) ? text : bytes.toString();
}

/** Returns undefined if the file is too large. */
export async function readText(
  chunks: AsyncIterable<Uint8Array>,
  name = 'the file',
): Promise<string | undefined> {
  const all: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of chunks) {
    bytes += chunk.length;
    if (bytes > WHOLE_BYTES_MAX) return undefined;
    all.push(chunk);
  }
  return decodeText(Buffer.concat(all), name);
}

export async function* readLines(
  chunks: AsyncIterable<Uint8Array>,
  name = 'the file',
): AsyncGenerator<FileLine> {
  let number = 0;
  let held: Uint8Array[] = [];
  let heldBytes = 0;
  const end = (last: Uint8Array): FileLine => {
    const isTooLong = heldBytes + last.length > LINE_BYTES_MAX;
    const line = held.length === 0 ? last : Buffer.concat([...held, last]);
    [held, heldBytes] = [[], 0];
    number += 1;
    return { number, text: isTooLong ? undefined : decodeText(line, name, number) };
  };
  for await (const chunk of normalizeNewlines(toUtf8(chunks, name))) {
    let from = 0;
    for (let at = chunk.indexOf(LF); at >= 0; at = chunk.indexOf(LF, from)) {
      yield end(chunk.subarray(from, at));
      from = at + 1;
    }
    heldBytes += chunk.length - from;
    // If the line is too long, discard its contents and only keep track of its length.
    if (heldBytes > LINE_BYTES_MAX) held = [];
    else if (from < chunk.length) held.push(chunk.subarray(from));
  }
  if (heldBytes > 0) yield end(new Uint8Array(0));
}

/** Converts CRLF and lone CR to LF. */
async function* normalizeNewlines(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let isAfterReturn = false;
  for await (const chunk of chunks) {
    if (chunk.length === 0) continue;
    const rest = isAfterReturn && chunk[0] === LF ? chunk.subarray(1) : chunk;
    isAfterReturn = chunk.at(-1) === CR;
    yield rest.includes(CR)
      ? Buffer.from(Buffer.from(rest).toString('latin1').replace(/\r\n?/g, '\n'), 'latin1')
      : rest;
  }
}

/** Converts UTF-16 with a byte order mark, so that lines can be split at a byte. Other bytes pass through. */
async function* toUtf8(
  chunks: AsyncIterable<Uint8Array>,
  name: string,
): AsyncGenerator<Uint8Array> {
  let decoder: InstanceType<typeof TextDecoder> | undefined;
  const convert = (bytes: Uint8Array, stream: boolean): Uint8Array => {
    try {
      return decoder === undefined ? bytes : Buffer.from(decoder.decode(bytes, { stream }));
    } catch {
      throw new EncodingError(name);
    }
  };
  // The first chunk can end inside the mark.
  let head: Uint8Array | undefined = new Uint8Array();
  for await (const chunk of chunks) {
    if (head === undefined) {
      yield convert(chunk, true);
      continue;
    }
    head = Buffer.concat([head, chunk]);
    if (head.length < 2) continue;
    const encoding = readByteOrderMark(head);
    if (encoding?.startsWith('utf-16')) decoder = new TextDecoder(encoding, { fatal: true });
    yield convert(head, true);
    head = undefined;
  }
  yield convert(head ?? new Uint8Array(), false);
}
