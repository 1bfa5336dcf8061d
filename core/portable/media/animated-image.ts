/** Detects animated images, which would lose all but their first frame if they were re-encoded. */

/** Enough for the color profile and metadata that may precede a PNG's animation chunk. */
export const IMAGE_HEAD_BYTES: number = 1024 * 1024;
const WEBP_ANIMATION_FLAG = 0x02;

/** Checks the first bytes of a file, not its declared type. Every GIF counts as animated. */
export function isAnimatedImage(bytes: Uint8Array): boolean {
  const head = new TextDecoder('latin1').decode(bytes.subarray(0, IMAGE_HEAD_BYTES));
  if (head.startsWith('WEBPVP8X', 8)) return ((bytes[20] ?? 0) & WEBP_ANIMATION_FLAG) !== 0;
  if (head.startsWith('PNG', 1)) return /acTL|IDAT/.exec(head)?.[0] === 'acTL';
  return (
    head.startsWith('GIF8') || (head.startsWith('ftyp', 4) && head.slice(8, 40).includes('avis'))
  );
}
