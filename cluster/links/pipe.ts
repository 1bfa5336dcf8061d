import type { RelayLink } from './credit-window.ts';

/**
 * Pipes two Links together, so that data received on one is sent on the other and closing one closes both. While one
 * Link is full, credits are withheld from the sender on the other Link, so backpressure works the same way as on a
 * single Link.
 */
export function pipe(a: RelayLink, b: RelayLink, onSlab?: () => void): void {
  forward(a, b, onSlab);
  forward(b, a, onSlab);
}

function forward(from: RelayLink, to: RelayLink, onSlab?: () => void): void {
  from.listen({
    onSlab: (slab) => {
      // Forward empty slabs that were returned for reuse, because this thread never fills slabs itself.
      if (slab.isEmpty) return to.recycle(slab);
      onSlab?.();
      to.send(slab);
      if (!to.isWritable) from.withholdCredits(true);
    },
    onWritable: () => to.withholdCredits(false),
    closed: (reason) => to.close(reason),
  });
}
