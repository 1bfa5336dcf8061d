/**
 * Preload this module into a server with `--import`. While the file that APPLY_FAULT_FILE names exists, the state machine
 * throws after it has applied a command that contains "poison", or, if the file holds a number, a command of that kind.
 * Only shards with an even number are affected. If the file holds a user ID, that account's commands throw too.
 */
import { existsSync, readFileSync } from 'node:fs';
import { DirectoryMachine } from '../../../broker/account/account-machine.ts';
import { PackedConversationMachine } from '../../../broker/conversation/machine.ts';
import { commandKey, commandKind } from '../../../core/commands/command.ts';
import { encodeId, getSlot } from '../../../core/ids.ts';

// The patches below apply to source modules, not to their copies in a bundle.
process.env['RUN_FROM_SOURCE'] = '1';

const FILE = process.env['APPLY_FAULT_FILE'] ?? '';
const { prototype } = PackedConversationMachine;
// oxlint-disable-next-line typescript/unbound-method -- it is called with its machine
const { apply } = prototype;

prototype.apply = function (index, command, releaseMs) {
  const result = apply.call(this, index, command, releaseMs);
  if (getSlot(commandKey(command)) % 2 !== 0 || !existsSync(FILE)) return result;
  const kind = Number(readFileSync(FILE, 'utf8'));
  if (kind > 0 ? commandKind(command) === kind : Buffer.from(command).includes('poison'))
    throw new RangeError('an injected fault');
  return result;
};

// oxlint-disable-next-line typescript/unbound-method -- it is called with its machine
const applyToAccount = DirectoryMachine.prototype.apply;

DirectoryMachine.prototype.apply = function (index, command) {
  if (existsSync(FILE) && readFileSync(FILE, 'utf8') === encodeId('usr', commandKey(command)))
    throw new RangeError('an injected fault');
  return applyToAccount.call(this, index, command);
};
