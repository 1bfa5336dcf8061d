/** Replaces a command whose archived rows cannot be read, where a plain rejection would affect recent messages. */
import { utf8 } from '../../../core/bytes.ts';
import { COMMAND_KIND, encodeSend, SEND_FLAG } from '../../../core/commands/command.ts';
import { decodeCommand, encodeCommand } from '../../../core/commands/command-codec.ts';
import type { ErrorFields } from '../../../core/wire/link-payload.ts';
import type { QueuedCommand } from './lanes.ts';

type Fallback = Pick<QueuedCommand, 'command' | 'answerer'>;

/** Returns a command that needs no rows, or undefined if the original should be rejected. */
export function createFallback(
  { command, answerer }: QueuedCommand,
  rejection: ErrorFields,
): Fallback | undefined {
  const decoded = decodeCommand(command);
  if (decoded.kind === COMMAND_KIND.mark && decoded.deliveredThrough > 0) {
    // Save the delivery marker, and report that the read marker failed.
    const reject = (request: number): void => answerer.refused(request, rejection);
    return {
      command: encodeCommand({ ...decoded, readThrough: 0 }),
      answerer: { onCommit: reject, refused: (...args) => answerer.refused(...args) },
    };
  }
  if (decoded.kind !== COMMAND_KIND.send || (decoded.flags & SEND_FLAG.outbox) === 0)
    return undefined;
  // An outbox retries a temporary error before its later messages, so the error must be final. A veto returns it only
  // if no earlier attempt of this send has committed.
  const reason = 'MESSAGE_REFUSED';
  const details = { text: rejection.message, cause: 'history_unavailable' };
  return {
    command: encodeSend({ ...decoded, flags: decoded.flags | SEND_FLAG.veto, body: utf8(reason) }),
    answerer: {
      onCommit: (...args) => answerer.onCommit(...args),
      refused: (request, error) =>
        answerer.refused(
          request,
          error.reason === reason ? { ...rejection, reason, details } : error,
        ),
    },
  };
}
