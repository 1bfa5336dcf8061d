/**
 * Returns 1, 2, 3 and so on, or up to 100 wide IDs: 1, 257, 40449, 40705 and so on. Wide IDs share their low byte, and most
 * exceed a signed 16-bit integer, so code that truncates them confuses the nodes.
 */
export function listNodeIds(length: number, areWide = false): readonly number[] {
  return Array.from({ length }, (_, i) => (areWide ? 1 + 256 * (i < 2 ? i : i + 156) : i + 1));
}
