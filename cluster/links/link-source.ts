/**
 * Provides the Links between a thread and the store in the same process. The first Link is created up front. If it
 * fails because one side stalled and its queue overflowed, a new Link is created and one end is handed to the store.
 */
import { MessageChannel, type MessagePort } from 'node:worker_threads';
import type { Link } from '../../core/wire/link.ts';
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
