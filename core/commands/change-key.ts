/**
 * Idempotency keys (names) for group changes. If a gateway does not know whether a change was applied, it can resend
 * the change and receive the original result.
 */
import { COMMAND_OFFSET, COMMAND_KIND, commandKind } from './command.ts';
import { invariant } from '../invariant.ts';

const NAMED = 1;

/**
 * Whether the command changes a group for all its members. Such a command could have a different effect if it were
 * applied again.
 */
export function isGroupChange(bytes: Uint8Array): boolean {
  const kind = commandKind(bytes);
  return (
    (kind >= COMMAND_KIND.addMembers && kind <= COMMAND_KIND.closeConversation) ||
    isConditionalUpsert(bytes)
  );
}

/** Unlike the system user's other commands, an upsert with an etag would conflict with itself if it were repeated. */
export function isConditionalUpsert(bytes: Uint8Array): boolean {
  if (commandKind(bytes) !== COMMAND_KIND.upsertGroup) return false;
  return bytes.subarray(COMMAND_OFFSET.ifVersion, COMMAND_OFFSET.key).some((byte) => byte !== 0);
}

/**
 * Appends a 16-byte idempotency key to a group change. If a gateway does not know whether the change was applied, it
 * resends the change with the same key and receives the original result.
 */
export function appendChangeKey(bytes: Uint8Array, name: Uint8Array): Uint8Array {
  invariant(isGroupChange(bytes) && name.length === 16, 'command.change-is-named');
  const named = new Uint8Array(bytes.length + 16);
  named.set(bytes);
  named[COMMAND_OFFSET.flags] = (named[COMMAND_OFFSET.flags] ?? 0) | NAMED;
  named.set(name, bytes.length);
  return named;
}

/** Returns the offset of the change's idempotency key, or -1 if it does not have one. */
export function findChangeKeyOffset(bytes: Uint8Array): number {
  return isGroupChange(bytes) && ((bytes[COMMAND_OFFSET.flags] ?? 0) & NAMED) !== 0
    ? bytes.length - 16
    : -1;
}
