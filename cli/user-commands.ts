/** `parley user …`. */
import { Argument, Command } from 'commander';
import type { GetSignInResponse } from '../proto/gen/parley/admin/v1/sign_in_pb.ts';
import { ask, listAll, listCommand, settingsOf, tell, withJson } from './asking.ts';
import type { JsonOption, ListOptions } from './asking.ts';
import { counted, dayOf, minuteOf, momentOf, out, say, shown, sizeOf, table } from './output.ts';
import { passwordLine } from './password-line.ts';
import { userErase, userErased } from './privacy-commands.ts';

const USER = 'username or user ID (usr_…)';

export function userCommand(): Command {
  const user = new Command('user').description('manage user accounts');
  user.addCommand(list());
  user.addCommand(show());
  user.addCommand(create());
  user.addCommand(quota());
  user.addCommand(resetPassword());
  user.addCommand(removeFactors());
  user.addCommand(unlink());
  user.addCommand(disable());
  user.addCommand(enable());
  user.addCommand(role());
  user.addCommand(userErase());
  user.addCommand(userErased());
  user.addCommand(copy());
  return user;
}

function list(): Command {
  const command = new Command('list')
    .description('list users in sign-up order')
    .argument('[text]', 'filter by part of the username or display name')
    .option('--disabled', 'list only disabled users');
  return listCommand(command, 'username').action(
    async (text: string | undefined, options: ListOptions & { disabled?: boolean }) => {
      const search = text ?? '';
      const disabledOnly = options.disabled === true;
      const users = await ask(command, (admin) =>
        listAll(
          options,
          async (page) => {
            const answer = await admin.listUsers({ ...page, search, disabledOnly });
            return { items: answer.users, hasMore: answer.hasMore };
          },
          ({ username }) => username,
        ),
      );
      tell(options, users, () => {
        if (users.length === 0) return say('No matching users.');
        const rows = users.map((one) => [
          one.username,
          one.disableTimeMs === 0 ? 'active' : 'disabled',
          dayOf(one.createTimeMs),
          minuteOf(one.lastSeenTimeMs),
          one.displayName,
        ]);
        out(table(['USER', 'STATE', 'CREATED', 'LAST SEEN (UTC)', 'NAME'], rows));
      });
    },
  );
}

function show(): Command {
  const command = new Command('show')
    .description('show a user’s account details')
    .argument('<user>', USER);
  return withJson(command).action(async (named: string, options: JsonOption) => {
    const [user, signIn] = await ask(command, (admin) =>
      Promise.all([admin.getUser({ user: named }), admin.getSignIn({ user: named })]),
    );
    tell(options, { ...user, signIn }, () => {
      const disabled = user.disableTimeMs === 0 ? 'no' : `since ${momentOf(user.disableTimeMs)}`;
      out(`username      ${user.username}`);
      out(`name          ${shown(user.displayName)}`);
      out(`id            ${user.userId}`);
      out(`created       ${momentOf(user.createTimeMs)}`);
      out(`last seen     ${momentOf(user.lastSeenTimeMs)}`);
      out(`disabled      ${disabled}`);
      if (user.role !== '') out(`role          ${user.role}`);
      out(`sign-in       ${waysIn(signIn)}`);
      out(`email         ${signIn.email || 'none'}`);
    });
  });
}

function waysIn({
  hasPassword,
  hasProvider,
  factors,
}: Pick<GetSignInResponse, 'hasPassword' | 'hasProvider' | 'factors'>): string {
  const ways = [
    ...(hasPassword ? [['password', ...factors].join(' + ')] : []),
    ...(hasProvider ? ['single sign-on'] : []),
  ];
  return ways.join(', or ') || 'not set up';
}

function create(): Command {
  const command = new Command('create')
    .description('create an account, even if sign-up is closed')
    .argument('<username>', '3 to 50 characters from a-z 0-9 . _ -')
    .option('--name <name>', 'display name', '');
  return withJson(command).action(
    async (username: string, options: JsonOption & { name: string }) => {
      const request = { username, displayName: options.name };
      const made = await ask(command, (admin) => admin.createUser(request));
      tell(options, made, () => {
        if (made.password === '')
          return say(`Created an account for ${made.username}, who signs in with single sign-on.`);
        out(made.password);
        say(
          `Created an account for ${made.username} with this password, which is shown only once.`,
        );
      });
    },
  );
}

function quota(): Command {
  const command = new Command('quota')
    .description('show a user’s storage usage and quota, or set the quota')
    .argument('<user>', USER)
    .argument(
      '[size...]',
      'new quota, such as 500MB or 1.5 GB, or "default" to use PARLEY_MEDIA_USER_BYTES_MAX',
    );
  return withJson(command).action(async (user: string, words: string[], options: JsonOption) => {
    const size = words.join(' ');
    const answer = await ask(command, (admin) =>
      words.length === 0 ? admin.getQuota({ user }) : admin.setQuota({ user, size }),
    );
    tell(options, answer, () => {
      const { usedBytes, bytesMax, own } = answer;
      const whose = own ? 'custom quota' : 'default quota';
      out(`${sizeOf(usedBytes)} of ${sizeOf(bytesMax)} used (${whose})`);
      if (usedBytes >= bytesMax) say('Further uploads are rejected. Existing files are kept.');
    });
  });
}

function resetPassword(): Command {
  const command = new Command('reset-password')
    .description('reset a user’s password and revoke all of their sessions')
    .argument('<user>', USER)
    .option(
      '--password-stdin',
      'read the new password from standard input instead of generating one',
    );
  return withJson(command).action(
    async (named: string, options: JsonOption & { passwordStdin?: boolean }) => {
      const prompt = (text: string): void => void process.stderr.write(text);
      const password =
        options.passwordStdin === true ? await passwordLine(process.stdin, prompt) : '';
      const answer = await ask(command, (admin) => admin.resetPassword({ user: named, password }));
      const name = answer.user?.username ?? named;
      tell(options, answer, () => {
        if (answer.password !== '') out(answer.password);
        say(
          `${name} has a new password${answer.password === '' ? '' : ', shown only once'}. ${signedOut(answer.sessionsEnded)}`,
        );
      });
    },
  );
}

function removeFactors(): Command {
  const command = new Command('remove-factors')
    .description('reset two-factor authentication (2FA) for a user who has lost access')
    .argument('<user>', USER);
  return withJson(command).action(async (named: string, options: JsonOption) => {
    const answer = await ask(command, (admin) => admin.removeFactors({ user: named }));
    tell(options, answer, () =>
      say(
        answer.removed === 0
          ? `${named} had no two-factor authentication.`
          : `${counted(answer.removed, 'factor')} removed. ${named} can now sign in with only a password.`,
      ),
    );
  });
}

function unlink(): Command {
  const command = new Command('unlink')
    .description('remove the single sign-on link of an account, so that it can be linked again')
    .argument('<user>', USER);
  return withJson(command).action(async (named: string, options: JsonOption) => {
    const answer = await ask(command, (admin) => admin.unlinkUser({ user: named }));
    tell(options, answer, () =>
      say(
        answer.changed
          ? `Removed the single sign-on link of ${named}.`
          : `${named} had no single sign-on link.`,
      ),
    );
  });
}

function disable(): Command {
  const command = new Command('disable')
    .description(
      'sign a user out and block sign-in until the account is enabled; messages are kept',
    )
    .argument('<user>', USER);
  return withJson(command).action(async (named: string, options: JsonOption) => {
    const answer = await ask(command, (admin) => admin.disableUser({ user: named }));
    const { username = named, disableTimeMs = 0 } = answer.user ?? {};
    tell(options, answer, () => {
      if (!answer.changed)
        return say(`${username} was already disabled on ${dayOf(disableTimeMs)}.`);
      say(
        `${username} is disabled. ${signedOut(answer.sessionsEnded)} Sign-ins are rejected with ACCOUNT_SUSPENDED (“This account is suspended.”) until you run "user enable ${username}". Messages are kept.`,
      );
    });
  });
}

function enable(): Command {
  const command = new Command('enable')
    .description('allow a disabled user to sign in again')
    .argument('<user>', USER);
  return withJson(command).action(async (named: string, options: JsonOption) => {
    const answer = await ask(command, (admin) => admin.enableUser({ user: named }));
    const name = answer.user?.username ?? named;
    tell(options, answer, () =>
      say(answer.changed ? `${name} can sign in again.` : `${name} was not disabled.`),
    );
  });
}

function role(): Command {
  const command = new Command('role')
    .description('grant or revoke admin access through the web client and HTTP API')
    .argument('<user>', USER)
    .addArgument(new Argument('<role>', 'new role').choices(['admin', 'none']));
  return withJson(command).action(async (named: string, wanted: string, options: JsonOption) => {
    const answer = await ask(command, (admin) => admin.setUserRole({ user: named, role: wanted }));
    const name = answer.user?.username ?? named;
    tell(options, answer, () => {
      const now = wanted === 'admin' ? 'is an admin' : 'is not an admin';
      say(answer.changed ? `${name} ${now} from now on.` : `${name} ${now} (unchanged).`);
    });
  });
}

function signedOut(sessions: number): string {
  return sessions === 0
    ? 'There were no active sessions.'
    : `${counted(sessions, 'session')} revoked.`;
}

function copy(): Command {
  const command = new Command('copy').description(
    'copy all accounts of a stopped server to the empty database at PARLEY_POSTGRES_URL',
  );
  return withJson(command).action(async (options: JsonOption) => {
    const { copyEmbeddedAccounts } = await import('../server/accounts/accounts.ts');
    const users = await copyEmbeddedAccounts(settingsOf(command));
    tell(options, { users }, () =>
      say(
        `${counted(users, 'account')} copied. Start the server with the same PARLEY_POSTGRES_URL.`,
      ),
    );
  });
}
