/** `parley push …`: traces and tests push notifications. */
import { Command } from 'commander';
import type { Plain } from '../proto/codec.ts';
import type { PushDelivery } from '../proto/gen/parley/admin/v1/admin_pb.ts';
import { callServer, printResult, withJson, type JsonOption } from './command-support.ts';
import { formatUtcTime, printOutput, printMessage } from './output.ts';

export function pushCommand(): Command {
  const push = new Command('push').description('troubleshoot push notifications');
  push.addCommand(traceCommand()).addCommand(testCommand());
  return push;
}

function testCommand(): Command {
  const command = new Command('test')
    .description('test an application’s own APNs and FCM credentials; exits with 1 if a test fails')
    .argument('<application>', 'application name')
    .option('--user <id>', 'notify the devices of the user with this ID in the application');
  return withJson(command).action(
    async (name: string, options: JsonOption & { readonly user?: string }) => {
      const answer = await callServer(command, (admin) =>
        admin.testApplicationPush({ name, user: options.user }),
      );
      printResult(options, answer, () => {
        for (const { provider, deviceId, accepted, response, problem } of answer.results)
          printOutput(
            `${provider} ${deviceId || 'key'}: ${accepted ? 'accepted' : `${response}; ${problem}`}`,
          );
      });
      if (answer.results.some(({ accepted }) => !accepted)) process.exitCode = 1;
    },
  );
}

function traceCommand(): Command {
  const command = new Command('trace')
    .description(
      'show why each device was or was not notified of a message; traces are kept for 7 days',
    )
    .argument('<message>', 'message ID (msg_…), or conversation ID and sequence number (cnv_…/12)');
  return withJson(command).action(async (message: string, options: JsonOption) => {
    const answer = await callServer(command, (admin) => admin.tracePush({ message }));
    printResult(options, answer, () => {
      if (answer.deliveries.length === 0)
        printMessage(
          'No recipient has a device registered for notifications, the message is older than 7 days, or its shard or Redis is unavailable. To check for an outage, run "parley doctor".',
        );
      else printOutput(answer.deliveries.map(formatDelivery).join('\n'));
    });
  });
}

function formatDelivery(delivery: Plain<PushDelivery>): string {
  const { userName, userId, deviceId, provider, state, dueTimeMs, messageTimeMs, lines } = delivery;
  const next = dueTimeMs === 0 ? '' : `, retry at ${formatUtcTime(dueTimeMs)}`;
  const head = `${userName || userId}, ${deviceId} (${provider || 'gone'}): ${state}${next}`;
  const formatted = lines.map(
    ({ timeMs, text }) => `  ${formatElapsed(timeMs - messageTimeMs)}  ${text}`,
  );
  return [head, ...formatted].join('\n');
}

/** Formats the time elapsed since the message was sent. */
function formatElapsed(ms: number): string {
  return ms < 10_000 ? `+${Math.max(0, ms)} ms` : `+${Math.round(ms / 1000)} s`;
}
