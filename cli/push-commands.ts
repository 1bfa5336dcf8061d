/** `parley push …`: shows the outcome of push notifications. */
import { Command } from 'commander';
import type { Plain } from '../proto/codec.ts';
import type { PushDelivery } from '../proto/gen/parley/admin/v1/admin_pb.ts';
import { ask, tell, withJson } from './asking.ts';
import type { JsonOption } from './asking.ts';
import { momentOf, out, say } from './output.ts';

export function pushCommand(): Command {
  const push = new Command('push').description('troubleshoot push notifications');
  push.addCommand(trace());
  return push;
}

function trace(): Command {
  const command = new Command('trace')
    .description(
      'show why each device was or was not notified of a message; traces are kept for 7 days',
    )
    .argument('<message>', 'message ID (msg_…), or conversation ID and sequence number (cnv_…/12)');
  return withJson(command).action(async (message: string, options: JsonOption) => {
    const answer = await ask(command, (admin) => admin.tracePush({ message }));
    tell(options, answer, () => {
      if (answer.deliveries.length === 0)
        say(
          'No recipient has a device registered for notifications, or the message is older than 7 days.',
        );
      else out(answer.deliveries.map(inWords).join('\n'));
    });
  });
}

function inWords(delivery: Plain<PushDelivery>): string {
  const { userName, userId, deviceId, provider, state, dueTimeMs, messageTimeMs, lines } = delivery;
  const next = dueTimeMs === 0 ? '' : `, retry at ${momentOf(dueTimeMs)}`;
  const head = `${userName || userId}, ${deviceId} (${provider || 'gone'}): ${state}${next}`;
  const told = lines.map(({ timeMs, text }) => `  ${after(timeMs - messageTimeMs)}  ${text}`);
  return [head, ...told].join('\n');
}

/** Formats the time elapsed since the message was sent. */
function after(ms: number): string {
  return ms < 10_000 ? `+${Math.max(0, ms)} ms` : `+${Math.round(ms / 1000)} s`;
}
