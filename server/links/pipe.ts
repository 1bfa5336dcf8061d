import type { RelayLink } from './credit-window.ts';

/**
 * Joins two Links: what comes by one leaves by the other, and they end together. While one is full, the sender behind
 * the other gets no credits, so that it holds back as on a single Link.
 */
export function pipe(a: RelayLink, b: RelayLink): void {
  forward(a, b);
  forward(b, a);
}

function forward(from: RelayLink, to: RelayLink): void {
  from.listen({
    slab: (slab) => {
      // Empty slabs were given back to be filled again. This thread fills none.
      if (slab.isEmpty) return to.giveBack(slab);
      to.send(slab);
      if (!to.isWritable) from.withholdCredits(true);
    },
    writable: () => to.withholdCredits(false),
    closed: (reason) => to.close(reason),
  });
}
