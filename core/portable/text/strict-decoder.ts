/**
 * The rule by which bytes become text: a byte order mark selects UTF-8 or UTF-16, and all other text is UTF-8 unless
 * its encoding is declared. An encoding is never guessed, because a wrong guess garbles text without an error.
 */

interface DecodeOptions {
  /** The declared encoding, as a WHATWG label. A byte order mark overrides it. */
  readonly charset?: string;
  /** True if the bytes can end inside a character. */
  readonly isPartial?: boolean;
}

/** Returns undefined if the bytes are not text in that encoding, or if the label is unknown. */
export function decodeStrictly(
  bytes: Uint8Array,
  { charset = 'utf-8', isPartial = false }: DecodeOptions = {},
): string | undefined {
  try {
    const decoder = new TextDecoder(readByteOrderMark(bytes) ?? charset, { fatal: true });
    const text = decoder.decode(bytes, { stream: isPartial });
    // Regional encodings turn some unassigned bytes into control characters, such as Windows' additions to EUC-KR.
    if (!decoder.encoding.startsWith('utf-') && /[\x80-\x9f]/.test(text)) return undefined;
    // UTF-16 without a mark can be valid UTF-8, and UTF-32 starts with the mark of UTF-16. Both decode with NULs.
    return text.includes('\0') ? undefined : text;
  } catch {
    return undefined;
  }
}

export function readByteOrderMark(
  bytes: Uint8Array,
): 'utf-8' | 'utf-16le' | 'utf-16be' | undefined {
  if (bytes[0] === 0xff && bytes[1] === 0xfe) return 'utf-16le';
  if (bytes[0] === 0xfe && bytes[1] === 0xff) return 'utf-16be';
  return bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf ? 'utf-8' : undefined;
}
