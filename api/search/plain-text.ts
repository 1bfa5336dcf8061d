/** Reads the text of an encoded Content without decoding it, which would cost a search more than the matching does. */

const TEXT_TAG = 0x0a;
const [VARINT, BYTES] = [0, 2];
/**
 * The tags of the TextMessage fields that a search ignores: reply_to, forward_of, expire_after_ms, silent, origin,
 * thread_root and thread_broadcast.
 */
const IGNORED_TAGS: ReadonlySet<number> = new Set([
  ...[3, 7, 8, 14, 15].map((field) => field * 8 + VARINT),
  ...[4, 10].map((field) => field * 8 + BYTES),
]);

/** Returns undefined unless the content is a message whose only searchable part is unformatted text. */
export function readPlainText(content: Uint8Array): string | undefined {
  let at = 0;
  const readVarint = (): number => {
    let value = 0;
    for (let factor = 1; at < content.length; factor *= 128) {
      const byte = content[at++] as number;
      value += (byte & 127) * factor;
      if (byte < 128) break;
    }
    return value;
  };
  /** Enters the first field of a message, and returns where the field ends. */
  const enter = (): number => (content[at++] === TEXT_TAG ? readVarint() + at : NaN);
  if (enter() !== content.length) return undefined;
  const end = enter();
  if (enter() !== end) return undefined;
  const start = at;
  for (at = end; at < content.length;) {
    const tag = readVarint();
    if (!IGNORED_TAGS.has(tag)) return undefined;
    const value = readVarint();
    if (tag % 8 === BYTES) at += value;
  }
  if (at !== content.length) return undefined;
  return Buffer.from(content.buffer, content.byteOffset + start, end - start).toString();
}
