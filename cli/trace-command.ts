/** `parley trace`: shows why a message was delayed, hop by hop. */
import { Command } from 'commander';
import type { Plain } from '../proto/codec.ts';
import type {
  TracedHop,
  TracedRecipient,
  TraceMessageResponse,
} from '../proto/gen/parley/admin/v1/trace_pb.ts';
import { callServer, printResult, withJson, type JsonOption } from './command-support.ts';
import { formatDuration, printOutput, printMessage, escapeControls } from './output.ts';

interface TraceOptions extends JsonOption {
  readonly user?: string;
}

const WORDS: Readonly<Record<string, string>> = {
  written: 'written',
  accepted: 'received by a gateway',
  stamped: 'appended to the log',
  stored: 'committed and acknowledged',
  arrived: 'reached recipient’s gateway',
  acknowledged: 'delivered to a device',
  delivered: 'delivered to a device',
  read: 'read',
  pushed: 'notification',
  disk: 'slow disk sync',
  store: 'store stalled',
  gateway: 'gateway stalled',
};
const WORD_COLUMNS = Math.max(...Object.values(WORDS).map((word) => word.length));
const LATER_COLUMNS = 9;

export function traceCommand(): Command {
  const command = new Command('trace')
    .description('trace the delivery of a message and show the latency of each hop')
    .argument('<message>', 'message ID (msg_…), or conversation ID and sequence number (cnv_…/12)')
    .option('--user <user>', 'show only this recipient (username or user ID)');
  return withJson(command).action(async (message: string, options: TraceOptions) => {
    const answer = await callServer(command, (admin) =>
      admin.traceMessage({ message, user: options.user ?? '' }),
    );
    printResult(options, answer, () => {
      printOutput(formatTrace(answer).map(escapeControls).join('\n'));
      for (const what of answer.unknown) printMessage(`Unknown: ${what}.`);
    });
  });
}

export function formatTrace(trace: Plain<TraceMessageResponse>): readonly string[] {
  const { messageId, conversationId, sequence, hops, to, slow } = trace;
  const { senderName, senderId, senderDeviceId } = trace;
  const stampedMs = hops.find(({ what }) => what === 'stamped')?.timeMs ?? 0;
  const day = new Date(stampedMs).toISOString().slice(0, 10);
  const rest = trace.recipients - to.length;
  return [
    `message ${messageId} (sequence ${sequence} in ${conversationId})`,
    `from ${senderName || senderId} (${senderDeviceId}), ${day} UTC`,
    ...formatHops(hops, undefined),
    `delivered to ${trace.delivered} of ${trace.recipients}, read by ${trace.read}`,
    ...to.flatMap((one) => [formatRecipient(one), ...formatHops(one.hops, stampedMs)]),
    ...(rest > 0 && to.length > 1 ? [`and ${rest} more: use --user to show one recipient`] : []),
    ...(slow.length > 0 ? ['slowdowns at the time', ...formatHops(slow, undefined, true)] : []),
  ];
}

function formatRecipient({ userName, userId, state, connected }: Plain<TracedRecipient>): string {
  const now =
    connected.length === 0 ? 'not connected now' : `connected now: ${connected.join(', ')}`;
  return `${userName || userId}: ${state}${state === 'waiting' ? `, ${now}` : ''}`;
}

/** Formats each hop with the time since the previous line, or with its own duration. */
function formatHops(
  hops: readonly Plain<TracedHop>[],
  sinceMs: number | undefined,
  isOwnTime = false,
): readonly string[] {
  let beforeMs = sinceMs;
  return hops.map(({ what, timeMs, tookMs, node, deviceId, text }) => {
    const laterMs = isOwnTime ? tookMs : timeMs - (beforeMs ?? timeMs);
    const later =
      beforeMs === undefined && !isOwnTime
        ? ''
        : `${isOwnTime ? '' : '+'}${formatDuration(laterMs)}`;
    beforeMs = timeMs;
    const where = [node === 0 ? '' : `node ${node}`, deviceId, text].filter(Boolean).join(', ');
    const time = new Date(timeMs).toISOString().slice(11, 23);
    const word = (WORDS[what] ?? what).padEnd(WORD_COLUMNS);
    return `  ${time}  ${later.padEnd(LATER_COLUMNS)} ${word}  ${where}`.trimEnd();
  });
}
