/** Applies the conversation in a response without undoing what the server pushed during the request. */
import type { ConversationResource } from '../protocol/contract.ts';
import type { SyncEvent, SyncMachine } from './sync-machine.ts';

interface ResourceTarget {
  readonly machine: Pick<SyncMachine, 'pushCount'>;
  push(event: SyncEvent): void;
}

/** Call this before a request that returns a conversation, and pass the response to the returned function. */
export function expectResource(
  getSync: () => ResourceTarget,
): (resource: ConversationResource) => void {
  const { machine } = getSync();
  const { pushCount } = machine;
  return (resource) => {
    // A tab that takes over gets a new machine, so all of its pushes arrived during the request.
    const sync = getSync();
    sync.push({ is: 'resource', resource, pushCount: sync.machine === machine ? pushCount : 0 });
  };
}
