import type { RelayLink } from './credit-window.ts';

/**
 * Joins two Links: data received on one is sent on the other, and they close together. While one Link is full, credits
 * are withheld from the sender on the other, so backpressure works as it does on a single Link.
 */
export function pipe(a: RelayLink, b: RelayLink): void {
  forward(a, b);
  forward(b, a);
}

function forward(from: RelayLink, to: RelayLink): void {
  from.listen({
    onSlab: (slab) => {
      // Pass on empty slabs that were returned for reuse, because this thread never fills slabs itself.
      if (slab.isEmpty) return to.recycle(slab);
      to.send(slab);
      if (!to.isWritable) from.withholdCredits(true);
    },
    onWritable: () => to.withholdCredits(false),
    closed: (reason) => to.close(reason),
  });
}
