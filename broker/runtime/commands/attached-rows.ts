/**
 * With a history archive, a log entry carries the rows that its command changes, so that replicas can apply it without
 * the archive. The rows follow the command, without their bodies, and the entry ends with the command's u32 length.
 */
import { ByteWriter, u32At } from '../../../core/bytes.ts';
import { COMMAND_OFFSET } from '../../../core/commands/command.ts';
import { ROW_AT, rowLengthAt, RowView } from '../../../core/commands/row.ts';
import { RAFT_LIMITS } from '../../consensus/contract.ts';

/** Bit 0x4000 of the command's little-endian flags. */
const FLAG_AT: number = COMMAND_OFFSET.flags + 1;
const HAS_ROWS = 0x40;
const LENGTH_BYTES = 4;

/** Returns the command unchanged if the entry would be too large for the log. */
export function attachRows(command: Uint8Array, rows: readonly Uint8Array[]): Uint8Array {
  if (rows.length === 0) return command;
  const out = new ByteWriter(command.length + 512).raw(command);
  for (const row of rows) {
    const { bytes, body } = new RowView(row);
    const length = bytes.length - body.length;
    out.u32(length).raw(bytes.subarray(ROW_AT.version, length));
  }
  const entry = out.u32(command.length).finish();
  entry[FLAG_AT] = (entry[FLAG_AT] ?? 0) | HAS_ROWS;
  return entry.length > RAFT_LIMITS.entryBytesMax ? command : entry;
}

/** Returns the entry's command. */
export function detachRows(entry: Uint8Array): Uint8Array {
  if (!hasRows(entry)) return entry;
  const command = new Uint8Array(entry.subarray(0, u32At(entry, entry.length - LENGTH_BYTES)));
  command[FLAG_AT] = (command[FLAG_AT] ?? 0) & ~HAS_ROWS;
  return command;
}

/** Returns a copy of the row, if the entry carries it. */
export function findAttachedRow(entry: Uint8Array, sequence: number): Uint8Array | undefined {
  if (!hasRows(entry)) return undefined;
  const end = entry.length - LENGTH_BYTES;
  for (let at = u32At(entry, end); at < end; at += rowLengthAt(entry, at)) {
    const row = new RowView(entry, at);
    if (row.sequence === sequence) return new Uint8Array(row.bytes);
  }
  return undefined;
}

function hasRows(entry: Uint8Array): boolean {
  return ((entry[FLAG_AT] ?? 0) & HAS_ROWS) !== 0;
}
