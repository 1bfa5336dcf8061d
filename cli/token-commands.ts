/** `parley token …`: manages tokens for bots and internal services. */
import { Command } from 'commander';
import type { Plain } from '../proto/codec.ts';
import type { Token } from '../proto/gen/parley/admin/v1/admin_pb.ts';
import { callServer, listAll, printResult, withJson } from './command-support.ts';
import type { JsonOption, ListOptions } from './command-support.ts';
import { formatDate, formatMinute, printOutput, printMessage, escapeControls } from './output.ts';

interface CreateOptions extends JsonOption {
  readonly app?: string;
  readonly name?: string;
  readonly scope?: readonly string[];
}

export function tokenCommand(): Command {
  const token = new Command('token').description('manage tokens for bots and internal services');
  token.addCommand(createCommand());
  token.addCommand(listTokensCommand());
  token.addCommand(takeOverCommand());
  token.addCommand(revokeCommand());
  return token;
}

function createCommand(): Command {
  const command = new Command('create')
    .description('create a token, which is shown only once')
    .option(
      '--app <name>',
      'confine the token to an application; --name then defaults to the application’s name, and --scope to server',
    )
    .option('--name <name>', 'label for the token')
    .option(
      '--scope <scope...>',
      'permissions to grant: server (the server-side API; settings and webhooks only for a named application) or its parts users:read, users:write, users:tokens, conversations:read, conversations:write, messages:read, messages:send, moderate, application:read and application:write; act_as (send as any user), broker (broker.v1), edge (relay clients), import, events:read, notify, admin; workspace (reach the workspace’s people and chats, required without --app unless the token has admin or only edge); chat has no effect on a service token',
    );
  return withJson(command).action(async (options: CreateOptions) => {
    const { app: application, name = application, scope = application ? ['server'] : [] } = options;
    if (application === '') return command.error("error: option '--app <name>' is empty");
    if (name === undefined)
      return command.error("error: required option '--name <name>' not specified");
    if (scope.length === 0)
      return command.error("error: required option '--scope <scope...>' not specified");
    const scopes = scope.flatMap((each) => each.split(','));
    const answer = await callServer(command, (admin) =>
      admin.createToken({ name, scopes, application }),
    );
    printResult(options, answer, () => {
      printOutput(answer.text);
      printMessage(
        `Token ${answer.token?.tokenId} (${scopes.join(', ')}). Save it: it is not shown again.`,
      );
    });
  });
}

/** Prints all tokens without a header row, because scripts rely on this format. */
function listTokensCommand(): Command {
  const command = new Command('list')
    .description('list tokens with their state, creator and last use, but without their secrets')
    .option('--json', 'print the result as a JSON array');
  return command.action(async (options: ListOptions) => {
    const tokens = await callServer(command, (admin) =>
      listAll(options, admin.listTokens, 'tokens', ({ tokenId }) => tokenId),
    );
    printResult(options, tokens, () => {
      if (tokens.length === 0) return printMessage('No tokens found.');
      for (const token of tokens) printOutput(formatToken(token));
    });
  });
}

function formatToken(token: Plain<Token>): string {
  const { tokenId, name, scopes, application, revokeTimeMs, lastUseTimeMs, creatorId } = token;
  const unrevoked = token.suspended ? 'suspended' : 'active';
  const state = revokeTimeMs === 0 ? unrevoked : `revoked ${formatDate(revokeTimeMs)}`;
  return [
    tokenId,
    formatDate(token.createTimeMs),
    state.padEnd(18),
    scopes.join(','),
    escapeControls(name),
    application && `(app ${application})`,
    creatorId && `(by ${escapeControls(token.creatorName) || creatorId})`,
    lastUseTimeMs === 0 ? '(no use recorded)' : `(last used ${formatMinute(lastUseTimeMs)})`,
  ]
    .filter((column) => column !== '')
    .join('  ');
}

function takeOverCommand(): Command {
  const command = new Command('take-over')
    .description('replace a token with a new secret that does not depend on its creator')
    .argument('<token-id>', 'token ID from "token list"');
  return withJson(command).action(async (tokenId: string, options: JsonOption) => {
    const answer = await callServer(command, (admin) => admin.takeOverToken({ tokenId }));
    printResult(options, answer, () => {
      printOutput(answer.text);
      printMessage(
        `Token ${answer.token?.tokenId} replaces ${tokenId}, which is revoked. Save it: it is not shown again.`,
      );
    });
  });
}

function revokeCommand(): Command {
  const command = new Command('revoke')
    .description('revoke a token permanently')
    .argument('<token-id>', 'token ID from "token list"');
  return withJson(command).action(async (tokenId: string, options: JsonOption) => {
    const answer = await callServer(command, (admin) => admin.revokeToken({ tokenId }));
    const { name = '', revokeTimeMs = 0 } = answer.token ?? {};
    printResult(options, answer, () =>
      printMessage(
        answer.changed
          ? `Token ${tokenId} (${escapeControls(name)}) is revoked.`
          : `Token ${tokenId} (${escapeControls(name)}) was already revoked on ${formatDate(revokeTimeMs)}.`,
      ),
    );
  });
}
