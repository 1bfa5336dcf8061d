/** Implements `parley user remove-spammer`. */
import { Command } from 'commander';
import { ParleyError } from '../core/errors.ts';
import type { Plain } from '../proto/codec.ts';
import type { PreviewSpammerRemovalResponse } from '../proto/gen/parley/admin/v1/privacy_pb.ts';
import { callServer, printResult, withJson, type JsonOption } from './command-support.ts';
import { pluralize, printMessage, printOutput, printTable } from './output.ts';

export function removeSpammerCommand(): Command {
  const command = new Command('remove-spammer')
    .description(
      'erase an account with its messages, and delete the channels and groups that it created',
    )
    .argument('<user>', 'username or user ID (usr_…)')
    .option('--yes', 'confirm the removal; without it, only show what would be deleted');
  return withJson(command).action(async (user: string, options: JsonOption & { yes?: boolean }) => {
    if (options.yes !== true) {
      const preview = await callServer(command, (admin) => admin.previewSpammerRemoval({ user }));
      printResult(options, preview, () => printPreview(preview));
      // The ID is safer than the name, which the spammer can change in the meantime.
      throw new ParleyError(
        'BAD_FIELD',
        `nothing was deleted: the removal cannot be undone, so confirm it with "user remove-spammer ${preview.userId} --yes"`,
      );
    }
    const answer = await callServer(command, (admin) => admin.removeSpammer({ user }));
    const { userId = '' } = answer.erasure ?? {};
    printResult(options, answer, () => {
      printOutput(userId);
      printMessage(
        `The account is deleted. Its messages, channels and groups are being removed. Run "user erased ${userId}" to check progress.`,
      );
    });
  });
}

function printPreview(preview: Plain<PreviewSpammerRemovalResponse>): void {
  const { groups, groupCount, otherCount, uncheckedCount } = preview;
  printOutput(
    `This erases the account, and its messages in ${pluralize(otherCount, 'conversation')}.`,
  );
  if (uncheckedCount > 0)
    printOutput(`${pluralize(uncheckedCount, 'quarantined conversation')} could not be checked.`);
  if (groupCount === 0) return;
  printOutput('It also deletes these channels and groups, with all members’ messages:');
  const rows = groups.map((one) => [
    one.conversationId,
    String(one.members),
    String(one.messages),
    one.held ? 'yes' : 'no',
    one.channel ? `#${one.name}` : one.name,
  ]);
  printTable(['CONVERSATION', 'MEMBERS', 'MESSAGES', 'LEGAL HOLD', 'NAME'], rows);
  if (groupCount > groups.length) printOutput(`… and ${groupCount - groups.length} more.`);
}
