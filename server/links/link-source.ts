/**
 * Provides a thread's Links to the store in the same process. The first Link exists from the start. If it fails
 * (because a stalled side overflowed its queue), the store receives one end of a new Link.
 */
import { MessageChannel, type MessagePort } from 'node:worker_threads';
import type { Link } from '../../core/link.ts';
import { MessagePortLink } from './message-port-link.ts';

/** `attach` passes one end of the channel to the store. Data sent in the meantime is queued in the channel. */
export function createLinkSource(
  first: MessagePort | undefined,
  attach: (port: MessagePort) => Promise<void>,
): () => Link {
  let next = first;
  return () => {
    const port = next;
    next = undefined;
    if (port !== undefined) return new MessagePortLink(port);
    const { port1, port2 } = new MessageChannel();
    attach(port2).catch(() => port1.close());
    return new MessagePortLink(port1);
  };
}
