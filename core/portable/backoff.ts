/** Returns the wait before a retry: `firstMs`, doubled for each earlier retry, up to `maxMs`. */
export function computeBackoffMs(retries: number, firstMs: number, maxMs: number): number {
  return Math.min(maxMs, firstMs * 2 ** retries);
}
