/** A ref for an action that completed without anything being sent. */
import type { Accepted, Key, MessageRef, SendState } from '../message-interface.ts';
import { Cell } from '../store.ts';

export function createCompletedRef(key: Key, accepted: Accepted): MessageRef {
  return {
    key,
    state: new Cell<SendState>({ is: 'SENT' }),
    accepted: Promise.resolve(accepted),
    retry: () => undefined,
    cancel: () => false,
  };
}
