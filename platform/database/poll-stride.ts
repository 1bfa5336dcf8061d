/** Keeps the background queries of a large cluster from filling the primary (docs/decisions/0153-large-clusters-poll-less.md). */

const CLIENTS_PER_STEP = 256;
const STRIDE_MAX = 5;

/** Returns the factor by which each of this many nodes or workers lengthens its interval. */
export function getPollStride(clients: number): number {
  return Math.max(1, Math.min(STRIDE_MAX, Math.ceil(clients / CLIENTS_PER_STEP)));
}
