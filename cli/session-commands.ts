/** `parley session …`. */
import { Command } from 'commander';
import { ask, listAll, listCommand, tell, withJson } from './asking.ts';
import type { JsonOption, ListOptions } from './asking.ts';
import { counted, minuteOf, out, say, table } from './output.ts';

export function sessionCommand(): Command {
  const session = new Command('session').description('manage user sessions');
  session.addCommand(list());
  session.addCommand(end());
  return session;
}

function list(): Command {
  const command = new Command('list')
    .description('list a user’s sessions, newest first')
    .argument('<user>', 'username or user ID (usr_…)');
  return listCommand(command, 'session-id').action(async (user: string, options: ListOptions) => {
    const sessions = await ask(command, (admin) =>
      listAll(
        options,
        async (page) => {
          const answer = await admin.listSessions({ ...page, user });
          return { items: answer.sessions, hasMore: answer.hasMore };
        },
        ({ sessionId }) => sessionId,
      ),
    );
    tell(options, sessions, () => {
      if (sessions.length === 0) return say(`${user} has no active sessions.`);
      const rows = sessions.map((one) => [
        one.sessionId,
        minuteOf(one.createTimeMs),
        minuteOf(one.lastSeenTimeMs),
        [one.deviceName, one.platform].filter(Boolean).join(', '),
      ]);
      out(table(['SESSION', 'SIGNED IN (UTC)', 'REFRESHED (UTC)', 'DEVICE'], rows));
    });
  });
}

function end(): Command {
  const command = new Command('end')
    .description('revoke one session, or all sessions of a user')
    .argument('[session-id]', 'session ID (ses_…)')
    .option('--user <user>', 'revoke all sessions of this user');
  return withJson(command).action(
    async (sessionId: string | undefined, options: JsonOption & { user?: string }) => {
      if ((sessionId === undefined) === (options.user === undefined))
        command.error('error: specify a session ID or --user');
      const request = sessionId === undefined ? { user: options.user } : { sessionId };
      const answer = await ask(command, (admin) => admin.endSessions(request));
      const name = answer.user?.username ?? '';
      tell(options, answer, () => {
        if (answer.sessionsEnded > 0)
          return say(`${counted(answer.sessionsEnded, 'session')} of ${name} revoked.`);
        say(
          sessionId === undefined
            ? `${name} had no active sessions.`
            : `This session of ${name} had already ended.`,
        );
      });
    },
  );
}
