/** Decodes the start of a file for its preview. */
import { decodeStrictly } from '@parley/sdk/portable/text/strict-decoder';

// oxlint-disable-next-line no-control-regex -- the pattern matches these characters on purpose
const TERMINAL_CODES = /\u001b\[[\d;?]*[A-Za-z]/g;
// oxlint-disable-next-line no-control-regex -- the pattern matches these characters on purpose
const CONTROLS = /[\0-\u0008\u000e-\u001f]/g;
/** A log can contain a few control characters. Compressed data has about one in ten. */
const CONTROL_SHARE_MAX = 0.02;

/** The encodings that the user can choose. */
export const ENCODINGS: readonly string[] = [
  ...['Big5', 'EUC-JP', 'EUC-KR', 'GB18030', 'IBM866', 'ISO-2022-JP'],
  ...[2, 5, 6, 7].map((part) => `ISO-8859-${part}`),
  ...['KOI8-R', 'KOI8-U', 'Macintosh', 'Shift_JIS', 'UTF-8', 'UTF-16BE', 'UTF-16LE', 'Windows-874'],
  ...Array.from({ length: 9 }, (_, i) => `Windows-125${i}`),
];

/** Returns undefined if the user must choose the encoding. If `isPartial` is set, the bytes can end inside a character. */
export function decodeUnicode(bytes: Uint8Array, isPartial: boolean): string | undefined {
  const text = decodeStrictly(bytes, { isPartial });
  // ISO-2022-JP is valid UTF-8, but its escape sequence changes the meaning of the bytes.
  return text === undefined || text.includes('\u001b$B') ? undefined : cleanText(text);
}

/** Shows invalid bytes as U+FFFD, so that a damaged file stays readable. Returns undefined for binary data. */
export function decodeAs(
  bytes: Uint8Array,
  isPartial: boolean,
  encoding: string,
): string | undefined {
  return cleanText(new TextDecoder(encoding).decode(bytes, { stream: isPartial }));
}

function cleanText(decoded: string): string | undefined {
  const text = decoded.replace(TERMINAL_CODES, '');
  const controls = text.match(CONTROLS)?.length ?? 0;
  if (controls > Math.max(1, text.length * CONTROL_SHARE_MAX)) return undefined;
  return text.replace(CONTROLS, '').replace(/\r\n?/g, '\n');
}
