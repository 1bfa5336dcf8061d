/** Decodes an export that a Windows tool has saved in a regional encoding. One line is too short for a guess. */
import { isAscii, isUtf8 } from 'node:buffer';
import { isMostlyUtf8 } from '../../../core/lenient-utf8.ts';
import { chooseEncoding } from '../../../core/portable/text/likely-encoding.ts';
import { type FileLine, readLines } from '../../../platform/system/file-text.ts';
import type { Archive } from './archive.ts';
import type { HistorySink } from '../contract.ts';
import { decodeText, detectBomEncoding } from '../../../core/decode-text.ts';

/** Maps the detector's names of Windows code pages to their WHATWG labels. */
const MULTIBYTE = { cp932: 'shift_jis', cp949: 'euc-kr', gb18030: 'gb18030', big5: 'big5' };
const ENCODINGS = new Map<string, string>([
  ...Object.entries({ ...MULTIBYTE, cp874: 'windows-874' }),
  ...Array.from({ length: 9 }, (_, i) => [`windows-125${i}`, `windows-125${i}`] as const),
]);
const SAMPLE_BYTES = 64 * 1024;

/** Every pass over a file must decode it alike, because half of an East Asian character can look like a backslash. */
export async function readExportLines(
  archive: Archive,
  path: string,
  sink: Pick<HistorySink, 'reportSkipped'> = { reportSkipped: () => undefined },
): Promise<AsyncIterable<FileLine>> {
  const decoder = new ExportDecoder(archive, [path], sink);
  return readLines(await archive.open(path), (line) => decoder.decode(path, line));
}

export class ExportDecoder {
  readonly #archive: Archive;
  readonly #paths: readonly string[];
  readonly #sink: Pick<HistorySink, 'reportSkipped'>;
  readonly #reported = new Set<string>();
  #encoding: string | undefined;

  /** `paths` are sampled when the first text that is not Unicode appears. */
  constructor(
    archive: Archive,
    paths: readonly string[],
    sink: Pick<HistorySink, 'reportSkipped'>,
  ) {
    this.#archive = archive;
    this.#paths = paths;
    this.#sink = sink;
  }

  async decode(path: string, bytes: Uint8Array): Promise<string> {
    const isLegacyFile = this.#reported.has(path) && this.#isMultibyte;
    if (detectBomEncoding(bytes) !== undefined || (isUtf8(bytes) && !isLegacyFile))
      return decodeText(bytes);
    const encoding = (this.#encoding ??= await detectEncoding(await this.#readSample()));
    // A short line of East Asian text can pass for UTF-8.
    if (encoding === 'utf-8' || (!this.#isMultibyte && isMostlyUtf8(bytes)))
      return decodeText(bytes);
    if (!this.#reported.has(path))
      this.#sink.reportSkipped(
        `files that are read as ${encoding} (if that is wrong, convert them to UTF-8)`,
        path,
        { isExpected: true },
      );
    this.#reported.add(path);
    // Node's TextDecoder lacks the Korean syllables that Windows added.
    const { decodeBuffer } = await import('encoding-sniffer');
    return decodeBuffer(Buffer.from(bytes), { transportLayerEncodingLabel: encoding });
  }

  get #isMultibyte(): boolean {
    return Object.values(MULTIBYTE).includes(this.#encoding ?? '');
  }

  /** Returns the JSON strings that are not ASCII, from the lines that are not UTF-8. Field names would suggest English. */
  async #readSample(): Promise<Buffer> {
    const select = (line: Uint8Array): string =>
      isUtf8(line) ? '' : Buffer.from(line).toString('latin1');
    let sample = '';
    for (const path of this.#paths)
      try {
        for await (const { text = '' } of readLines(await this.#archive.open(path), select)) {
          const parts = text.split('"').filter((part) => !isAscii(Buffer.from(part)));
          for (const part of parts) sample += `${part}\n`;
          if (sample.length >= SAMPLE_BYTES) return Buffer.from(sample, 'latin1');
        }
      } catch {
        // The reader reports a damaged file.
      }
    return Buffer.from(sample, 'latin1');
  }
}

async function detectEncoding(sample: Buffer): Promise<string> {
  if (isMostlyUtf8(sample)) return 'utf-8';
  const { detectAll } = await import('jschardet');
  const guesses = detectAll(sample, {
    minimumThreshold: 0,
    detectEncodings: [...ENCODINGS.keys()],
  });
  return ENCODINGS.get(chooseEncoding(sample, guesses)) ?? 'windows-1252';
}
