/**
 * Splits lines of text into parts using content-defined chunking. Boundaries depend on line content rather than size,
 * so when a line is added or changed, the surrounding parts stay the same and do not need to be stored again.
 */
import { crc32, gunzipSync, gzipSync } from 'node:zlib';

const PART_BYTES_MIN: number = 64 << 10;
const PART_BYTES_MAX: number = 4 << 20;
/** The average number of lines per part. */
const LINES = 256;

export class LineChunker {
  readonly #store: (part: Uint8Array) => Promise<string>;
  readonly #parts: string[] = [];
  #lines: string[] = [];
  #bytes = 0;

  /** `store` returns the name of the part. */
  constructor(store: (part: Uint8Array) => Promise<string>) {
    this.#store = store;
  }

  async add(line: string): Promise<void> {
    this.#lines.push(line, '\n');
    this.#bytes += line.length + 1;
    if (this.#bytes < PART_BYTES_MIN) return;
    if (crc32(line) % LINES === 0 || this.#bytes > PART_BYTES_MAX) await this.#flushPart();
  }

  /** Returns the names of all parts. */
  async end(): Promise<readonly string[]> {
    if (this.#lines.length > 0) await this.#flushPart();
    return this.#parts;
  }

  async #flushPart(): Promise<void> {
    const text = this.#lines.join('');
    this.#lines = [];
    this.#bytes = 0;
    this.#parts.push(await this.#store(gzipSync(text, { level: 1 })));
  }
}

export async function* readLines(
  parts: readonly string[],
  read: (part: string) => Promise<Uint8Array>,
): AsyncGenerator<string> {
  for (const part of parts) {
    const text = gunzipSync(await read(part)).toString();
    for (let at = 0; at < text.length;) {
      const end = text.indexOf('\n', at);
      yield text.slice(at, end);
      at = end + 1;
    }
  }
}
