/** `parley signup …`: reviews the sign-ups that wait for approval. */
import { Command } from 'commander';
import { callServer, listAll, printResult, withJson, withPagination } from './command-support.ts';
import type { JsonOption, ListOptions } from './command-support.ts';
import {
  escapeControls,
  formatMinute,
  pluralize,
  printMessage,
  printOutput,
  printTable,
} from './output.ts';

export function signupCommand(): Command {
  return new Command('signup')
    .description('review sign-ups for PARLEY_SIGNUP_CHECK=approval')
    .addCommand(listCommand())
    .addCommand(approveCommand())
    .addCommand(rejectCommand());
}

function listCommand(): Command {
  const command = new Command('list').description('list waiting sign-ups, oldest first');
  return withPagination(command, 'request').action(async (options: ListOptions) => {
    const signups = await callServer(command, (admin) =>
      listAll(options, admin.listSignups, 'signups', ({ requestId }) => requestId),
    );
    printResult(options, signups, () => {
      if (signups.length === 0) return printMessage('No sign-ups are waiting.');
      const rows = signups.map((one) => [
        one.requestId,
        formatMinute(one.createTimeMs),
        one.sso ? 'SSO' : 'password',
        one.username,
        one.email,
        one.displayName,
      ]);
      printTable(['REQUEST', 'SINCE (UTC)', 'SIGN-IN', 'USERNAME', 'EMAIL', 'NAME'], rows);
    });
  });
}

function approveCommand(): Command {
  const command = new Command('approve')
    .description('approve a sign-up, which creates the account')
    .argument('<request>', 'request ID from "signup list"');
  return withJson(command).action(async (requestId: string, options: JsonOption) => {
    const answer = await callServer(command, (admin) => admin.approveSignup({ requestId }));
    printResult(options, answer, () => {
      printOutput(answer.userId);
      printMessage(
        `${answer.username} can now sign in, and was ${answer.mailed ? 'notified by email' : 'not notified'}.`,
      );
      if (answer.mailError !== '')
        printMessage(`The email failed: ${escapeControls(answer.mailError)}.`);
    });
  });
}

function rejectCommand(): Command {
  const command = new Command('reject')
    .description('reject sign-ups')
    .argument('<requests...>', 'request IDs from "signup list"');
  return withJson(command).action(async (requestIds: string[], options: JsonOption) => {
    const answer = await callServer(command, (admin) => admin.rejectSignups({ requestIds }));
    const skipped = new Set(requestIds).size - answer.rejected;
    printResult(options, answer, () => {
      printMessage(`Rejected ${pluralize(answer.rejected, 'sign-up')}.`);
      if (skipped > 0) printMessage(`Skipped ${pluralize(skipped, 'request')}: not waiting.`);
    });
  });
}
