/** Imported commands carry the time at which the event originally happened. */
import { readU53, toDataView, writeU53 } from '../bytes.ts';
import { COMMAND_OFFSET } from './command.ts';

/**
 * A flag that marks any command as imported from another system. Only propose a command with this flag if all replicas
 * support it (broker/conversation/features.ts).
 */
const IMPORTED = 0x8000;

/** Marks an encoded command as imported, in place, and sets its original time. */
export function setOriginTime(command: Uint8Array, timeMs: number): void {
  const view = toDataView(command);
  view.setUint16(COMMAND_OFFSET.flags, view.getUint16(COMMAND_OFFSET.flags, true) | IMPORTED, true);
  writeU53(view, COMMAND_OFFSET.ifVersion, timeMs);
}

/** Returns the original time, or undefined if the command is not imported. */
export function getOriginTime(command: DataView): number | undefined {
  const isImported = (command.getUint16(COMMAND_OFFSET.flags, true) & IMPORTED) !== 0;
  return isImported ? readU53(command, COMMAND_OFFSET.ifVersion) : undefined;
}

/** Imports use version 8 UUIDs, which clients have no reason to. */
export function isImportedName(name: Uint8Array): boolean {
  return (name[6] ?? 0) >>> 4 === 8;
}
