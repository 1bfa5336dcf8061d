/** Decodes the start of a file that may have been saved by any tool. */
import { chooseEncoding } from '@parley/sdk/portable/text/likely-encoding';

const BYTE_ORDER_MARKS: readonly (readonly [string, ...number[]])[] = [
  ['utf-8', 0xef, 0xbb, 0xbf],
  ['utf-16le', 0xff, 0xfe],
  ['utf-16be', 0xfe, 0xff],
];
// oxlint-disable-next-line no-control-regex -- the pattern matches these characters on purpose
const TERMINAL_CODES = /\u001b\[[\d;?]*[A-Za-z]/g;
// oxlint-disable-next-line no-control-regex -- the pattern matches these characters on purpose
const CONTROLS = /[\0-\u0008\u000e-\u001f]/g;
/** A log can contain a few control characters. Compressed data has about one in ten. */
const CONTROL_SHARE_MAX = 0.02;

/** Maps each encoding that browsers decode to the detector's name for it. */
const REGIONAL = new Map<string, string>([
  ...Object.entries({
    Shift_JIS: 'CP932',
    'EUC-KR': 'CP949',
    'Windows-874': 'CP874',
    Macintosh: 'MacRoman',
  }),
  ...[
    ...['Big5', 'EUC-JP', 'GB18030', 'IBM866', 'ISO-2022-JP', 'KOI8-R', 'KOI8-U'],
    ...[2, 5, 6, 7].map((part) => `ISO-8859-${part}`),
    ...Array.from({ length: 9 }, (_, i) => `Windows-125${i}`),
  ].map((name) => [name, name] as const),
]);
export const ENCODINGS: readonly string[] = [...REGIONAL.keys(), 'UTF-8'].sort();

/** Returns one of `ENCODINGS`, or undefined if there is nothing to guess because the file is Unicode or binary. */
export async function guessEncoding(
  bytes: Uint8Array,
  isPartial: boolean,
): Promise<string | undefined> {
  if (findEncoding(bytes) !== undefined) return undefined;
  const text = new TextDecoder().decode(bytes, { stream: isPartial });
  const [damaged, nonAscii] = [count(text, /\ufffd/g), count(text, /[\u0080-\uffff]/g)];
  if (nonAscii === 0 && text.includes('\u001b$B')) return 'ISO-2022-JP';
  if (damaged === 0 || decodeText(bytes, isPartial) === undefined) return undefined;
  // A UTF-8 file can have a few damaged characters. East Asian encodings are often half valid as UTF-8.
  if (damaged < nonAscii && damaged <= Math.max(1, nonAscii / 4)) return 'UTF-8';
  // The detector is large. If it cannot be loaded, the user can still choose the encoding.
  const detector = await import('jschardet').catch(() => undefined);
  const options = { detectEncodings: [...REGIONAL.values()], minimumThreshold: 0 };
  const found = chooseEncoding(bytes, detector?.detectAll(bytes, options) ?? []);
  return (
    ENCODINGS.find((name) => (REGIONAL.get(name) ?? name).toLowerCase() === found) ?? 'Windows-1252'
  );
}

/** Returns undefined for binary data. If `isPartial` is set, the bytes can end inside a character. */
export function decodeText(
  bytes: Uint8Array,
  isPartial: boolean,
  encoding: string = findEncoding(bytes) ?? 'utf-8',
): string | undefined {
  const text = new TextDecoder(encoding)
    .decode(bytes, { stream: isPartial })
    .replace(TERMINAL_CODES, '');
  if (count(text, CONTROLS) > Math.max(1, text.length * CONTROL_SHARE_MAX)) return undefined;
  return text.replace(CONTROLS, '').replace(/\r\n?/g, '\n');
}

/** Without a byte order mark, mostly Latin text in UTF-16 has a zero in every other byte. */
function findEncoding(bytes: Uint8Array): string | undefined {
  const marked = BYTE_ORDER_MARKS.find(([, ...mark]) => mark.every((byte, i) => bytes[i] === byte));
  if (marked !== undefined) return marked[0];
  const head = bytes.subarray(0, 512);
  const [even = 0, odd = 0] = [0, 1].map(
    (side) => head.filter((byte, i) => byte === 0 && i % 2 === side).length,
  );
  if (Math.max(even, odd) <= head.length / 4 || Math.min(even, odd) > head.length / 50)
    return undefined;
  return odd > even ? 'utf-16le' : 'utf-16be';
}

function count(text: string, pattern: RegExp): number {
  return text.match(pattern)?.length ?? 0;
}
