/** Implements the `parley session …` commands. */
import { Command } from 'commander';
import { callServer, listAll, withPagination, printResult, withJson } from './command-support.ts';
import type { JsonOption, ListOptions } from './command-support.ts';
import { pluralize, formatMinute, printMessage, printTable } from './output.ts';

export function sessionCommand(): Command {
  const session = new Command('session').description('manage user sessions');
  session.addCommand(listSessionsCommand());
  session.addCommand(endCommand());
  return session;
}

function listSessionsCommand(): Command {
  const command = new Command('list')
    .description('list a user’s sessions, newest first')
    .argument('<user>', 'username or user ID (usr_…)');
  return withPagination(command, 'session-id').action(
    async (user: string, options: ListOptions) => {
      const sessions = await callServer(command, (admin) =>
        listAll(
          options,
          (page) => admin.listSessions({ ...page, user }),
          'sessions',
          ({ sessionId }) => sessionId,
        ),
      );
      printResult(options, sessions, () => {
        if (sessions.length === 0) return printMessage(`${user} has no active sessions.`);
        const rows = sessions.map((one) => [
          one.sessionId,
          formatMinute(one.createTimeMs),
          formatMinute(one.lastSeenTimeMs),
          [one.deviceName, one.platform].filter(Boolean).join(', '),
        ]);
        printTable(['SESSION', 'SIGNED IN (UTC)', 'REFRESHED (UTC)', 'DEVICE'], rows);
      });
    },
  );
}

function endCommand(): Command {
  const command = new Command('end')
    .description('revoke one session or all of a user’s sessions')
    .argument('[session-id]', 'session ID (ses_…)')
    .option('--user <user>', 'revoke all of this user’s sessions');
  return withJson(command).action(
    async (sessionId: string | undefined, options: JsonOption & { user?: string }) => {
      if ((sessionId === undefined) === (options.user === undefined))
        command.error('error: specify a session ID or --user');
      const request = sessionId === undefined ? { user: options.user } : { sessionId };
      const answer = await callServer(command, (admin) => admin.endSessions(request));
      const name = answer.user?.username ?? '';
      printResult(options, answer, () => {
        if (answer.sessionsEnded > 0)
          return printMessage(`${pluralize(answer.sessionsEnded, 'session')} of ${name} revoked.`);
        printMessage(
          sessionId === undefined
            ? `${name} had no active sessions.`
            : `This session of ${name} had already ended.`,
        );
      });
    },
  );
}
