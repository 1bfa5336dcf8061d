/** Describes a failed command from its fixed fields. Decoding it could throw again, and its content must not be logged. */
import { ByteWriter, isZero } from '../../../core/bytes.ts';
import {
  COMMAND_HEADER_BYTES,
  COMMAND_KIND,
  COMMAND_OFFSET,
  commandCaller,
  commandKey,
  commandKind,
  isAccountCommand,
  SEND_OFFSET,
} from '../../../core/commands/command.ts';
import { encodeId, hashTo16Bytes } from '../../../core/ids.ts';
import { BODY_KIND } from '../../../core/commands/row.ts';
import { detachRows } from '../commands/attached-rows.ts';

/** The leader appends counts to a marker update after this offset. */
const MARKER_BYTES = COMMAND_HEADER_BYTES + 16;

const REPEATED_KINDS: ReadonlySet<number> = new Set([
  COMMAND_KIND.send,
  COMMAND_KIND.mark,
  COMMAND_KIND.trim,
  COMMAND_KIND.forgetMember,
  COMMAND_KIND.setBlock,
  COMMAND_KIND.joinChannel,
]);

/** Any other kind, including a future one, may end access or erase data. */
const HARMLESS_KINDS: ReadonlySet<number> = new Set([
  COMMAND_KIND.send,
  COMMAND_KIND.mark,
  COMMAND_KIND.createGroup,
  COMMAND_KIND.addMembers,
  COMMAND_KIND.setMyState,
  COMMAND_KIND.hideMessage,
  COMMAND_KIND.createInvite,
  COMMAND_KIND.acceptInvite,
  COMMAND_KIND.joinChannel,
  COMMAND_KIND.updateThread,
  COMMAND_KIND.openGroupDm,
]);

/** Whether the command belongs to one conversation or account. */
export function hasSubject(command: Uint8Array): boolean {
  return (
    command.length >= COMMAND_HEADER_BYTES && commandKind(command) < COMMAND_KIND.shardSettings
  );
}

/** `id` names the conversation or account. `userId` is empty for the server's own commands. */
export function describeCommand(bytes: Uint8Array) {
  const kind = commandKind(bytes);
  const name = Object.entries(COMMAND_KIND).find(([, number]) => number === kind)?.[0];
  const command = isDeletion(bytes) ? 'deleteMessage' : (name ?? `kind ${kind}`);
  if (!hasSubject(bytes)) return { id: '', command, userId: '' };
  const caller = commandCaller(bytes);
  return {
    id: encodeId(isAccountCommand(kind) ? 'usr' : 'cnv', commandKey(bytes)),
    command,
    userId: isZero(caller) ? '' : encodeId('usr', caller),
  };
}

export function mayRestrictAccess(command: Uint8Array): boolean {
  return isDeletion(command) || !HARMLESS_KINDS.has(commandKind(command));
}

/** Whether an outbox, timer or worker proposes the command again until it gets a final response. */
export function isRepeatedAutomatically(command: Uint8Array): boolean {
  return REPEATED_KINDS.has(commandKind(command));
}

/** Returns a digest that is equal for all attempts at a command, and that reveals no message content. */
export function getFingerprint(entry: Uint8Array): Uint8Array {
  const command = detachRows(entry);
  const kind = commandKind(command);
  const fields =
    kind === COMMAND_KIND.send
      ? command.subarray(SEND_OFFSET.clientMessageId, SEND_OFFSET.peer)
      : command.subarray(
          COMMAND_HEADER_BYTES,
          kind === COMMAND_KIND.mark ? MARKER_BYTES : undefined,
        );
  const ids = command.subarray(COMMAND_OFFSET.key, COMMAND_HEADER_BYTES);
  return hashTo16Bytes(new ByteWriter(128).u8(kind).raw(ids).raw(fields).finish());
}

function isDeletion(command: Uint8Array): boolean {
  return (
    commandKind(command) === COMMAND_KIND.send && command[SEND_OFFSET.bodyKind] === BODY_KIND.delete
  );
}
