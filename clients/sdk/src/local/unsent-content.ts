import type { Client } from '../client-interface.ts';
import { getEngine } from '../client.ts';

/** Returns true if any conversation or thread has a draft, or a message that is pending or has failed. */
export function hasUnsentContent(client: Client): boolean {
  const { own, outbox } = getEngine(client);
  return outbox.refs.size > 0 || own.drafts.size > 0;
}
