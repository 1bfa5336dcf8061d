/** Detects animated images, which would lose all but their first frame if they were re-encoded. */

/** Enough for the color profile and metadata that may precede a PNG's animation chunk. */
export const IMAGE_HEAD_BYTES: number = 1024 * 1024;
const WEBP_ANIMATION_FLAG = 0x02;

/** Checks the first bytes of a file, not its declared type. Every GIF counts as animated. */
export function isAnimatedImage(bytes: Uint8Array): boolean {
  const head = toLatin1(bytes.subarray(0, IMAGE_HEAD_BYTES));
  if (head.startsWith('WEBPVP8X', 8)) return ((bytes[20] ?? 0) & WEBP_ANIMATION_FLAG) !== 0;
  if (head.startsWith('PNG', 1)) return /acTL|IDAT/.exec(head)?.[0] === 'acTL';
  return (
    head.startsWith('GIF8') || (head.startsWith('ftyp', 4) && head.slice(8, 40).includes('avis'))
  );
}

/** React Native's `TextDecoder` supports only UTF-8. */
function toLatin1(bytes: Uint8Array): string {
  let text = '';
  for (let at = 0; at < bytes.length; at += 4096)
    text += Reflect.apply(String.fromCharCode, undefined, bytes.subarray(at, at + 4096)) as string;
  return text;
}
