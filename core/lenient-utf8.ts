/** Decodes text that does not have a byte order mark and may have been produced by a Windows tool. */
import { isUtf8 } from 'node:buffer';

/**
 * Decodes as either UTF-8 or Windows-1252, whichever is a better fit for the majority of the characters. A single
 * character is not conclusive, because UTF-8 text may contain a truncated character, and Windows-1252 text may contain
 * a pair such as `ß“` that happens to be valid UTF-8.
 */
export function decodeUtf8OrWindows1252(bytes: Uint8Array): string {
  return new TextDecoder(isMostlyUtf8(bytes) ? 'utf-8' : 'windows-1252').decode(bytes);
}

export function isMostlyUtf8(bytes: Uint8Array): boolean {
  if (isUtf8(bytes)) return true;
  const text = new TextDecoder().decode(bytes);
  let lead = 0;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit > 0x7f) lead += unit === 0xff_fd ? -1 : 1;
  }
  const hasEncodedReplacement = Buffer.from(bytes).includes('\ufffd');
  return lead >= 0 || hasEncodedReplacement;
}
