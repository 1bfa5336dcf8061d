/** Builds the store command that advances a user's delivery and read markers. */
import { COMMAND_KIND } from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';

export function encodeMarkerCommand(
  caller: Uint8Array,
  conversation: Uint8Array,
  deliveredThrough: number,
  readThrough: number,
): Uint8Array {
  return encodeCommand({
    kind: COMMAND_KIND.mark,
    timeMs: 0,
    key: conversation,
    caller,
    deliveredThrough: Math.max(deliveredThrough, readThrough),
    readThrough,
  });
}
