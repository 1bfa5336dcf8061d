/** `parley app …`: manages applications. */
import { readFile } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { fromJsonString, toBinary } from '@bufbuild/protobuf';
import { Command } from 'commander';
import { BUILT_IN_NAME } from '../core/rules/application.ts';
import { ParleyError } from '../core/errors.ts';
import { getCodec, type Plain } from '../proto/codec.ts';
import type { ApplicationResponse } from '../proto/gen/parley/admin/v1/applications_pb.ts';
import {
  UpdateApplicationRequestSchema,
  type UpdateApplicationRequest,
} from '../proto/gen/parley/server/v1/server_pb.ts';
import { REMAINING_ACCESS } from '../admin/health/contract.ts';
import {
  callServer,
  listAll,
  parsePositiveInteger,
  printResult,
  withJson,
  withPagination,
} from './command-support.ts';
import type { JsonOption, ListOptions } from './command-support.ts';
import {
  escapeControls,
  formatDate,
  formatStorage,
  printMessage,
  printOutput,
  printTable,
} from './output.ts';
import { decodeText, EncodingError } from '../core/decode-text.ts';

interface UpdateOptions extends JsonOption {
  readonly settings?: string;
  readonly requestsPerMinute?: number;
  readonly storage?: string;
}

type ConfirmOptions = JsonOption & { readonly yes?: boolean };

const NAME = 'application name; the built-in application is "default"';
const USER = 'username or user ID (usr_…)';

export function appCommand(): Command {
  return new Command('app')
    .description('manage applications, each with its own users, conversations and permissions')
    .addCommand(createCommand())
    .addCommand(listCommand())
    .addCommand(showCommand())
    .addCommand(updateCommand())
    .addCommand(admitCommand())
    .addCommand(dismissCommand())
    .addCommand(tightenCommand())
    .addCommand(deleteCommand());
}

function createCommand(): Command {
  const command = new Command('create')
    .description('create an application')
    .argument('<name>', 'up to 64 lowercase letters, digits, hyphens or underscores');
  return withJson(command).action(async (name: string, options: JsonOption) => {
    const result = await callServer(command, (admin) => admin.createApplication({ name }));
    printResult(options, result, () =>
      printMessage(
        `Application ${name} ${result.changed ? 'was created' : 'already exists'}. To create a token for its backend, run "parley token create --app ${name}".`,
      ),
    );
  });
}

function listCommand(): Command {
  const command = new Command('list').description('list applications');
  return withPagination(command, 'key').action(async (options: ListOptions) => {
    const applications = await callServer(command, (admin) =>
      listAll(options, admin.listApplications, 'applications', ({ key }) => key),
    );
    printResult(options, applications, () => {
      const rows = applications.map(({ name, state, staffCount, createTimeMs }) => [
        name,
        state,
        String(staffCount),
        createTimeMs === 0 ? 'built in' : formatDate(createTimeMs),
      ]);
      printTable(['NAME', 'STATE', 'STAFF', 'CREATED'], rows);
    });
  });
}

function showCommand(): Command {
  const command = new Command('show')
    .description('show an application’s settings, without their secrets')
    .argument('<name>', NAME);
  return withJson(command).action(async (name: string, options: JsonOption) => {
    const result = await callServer(command, (admin) => admin.getApplication({ name }));
    printResult(options, result, () => printApplication(result));
  });
}

function updateCommand(): Command {
  const command = new Command('update')
    .description(
      'change an application’s policy, JWT settings, send hook, push credentials or limits',
    )
    .argument('<name>', NAME)
    .option(
      '--settings <file>',
      'JSON file with any of policy, disabledFeatures, jwt, sendHook, apns and fcm, or - for standard input; see docs/build/applications.md',
    )
    .option(
      '--requests-per-minute <count>',
      'rate limit for its tokens and, separately, its users, or 0 for none',
      (text) => (text === '0' ? 0 : parsePositiveInteger(text)),
    )
    .option('--storage <size>', 'total size of its files, such as 50GB, or 0 for no limit');
  return withJson(command).action(async (name: string, options: UpdateOptions) => {
    const { settings: path, requestsPerMinute, storage } = options;
    if (path === undefined && requestsPerMinute === undefined && storage === undefined)
      throw new ParleyError(
        'BAD_FIELD',
        'nothing to change: add --settings, --requests-per-minute or --storage',
      );
    const settings = path === undefined ? undefined : await readSettings(path);
    const result = await callServer(command, (admin) =>
      admin.updateApplication({ name, settings, requestsPerMinute, storage }),
    );
    printResult(options, result, () => printApplication(result));
  });
}

function admitCommand(): Command {
  const command = new Command('admit')
    .description(
      'let an application add a workspace account to its conversations, for example as a support agent',
    )
    .argument('<name>', NAME)
    .argument('<user>', USER);
  return withJson(command).action(async (name: string, user: string, options: JsonOption) => {
    const { userId, result } = await callServer(command, async (admin) => ({
      userId: (await admin.getUser({ user })).userId,
      result: await admin.admitStaff({ name, user }),
    }));
    printResult(options, result, () => {
      printOutput(`parley:${userId}`);
      printMessage(`${user} is admitted to ${name}. Its backend can add this ID to conversations.`);
    });
  });
}

function dismissCommand(): Command {
  const command = new Command('dismiss')
    .description('end an admission, and remove the account from the application’s conversations')
    .argument('<name>', NAME)
    .argument('<user>', USER);
  return withJson(command).action(async (name: string, user: string, options: JsonOption) => {
    const result = await callServer(command, (admin) => admin.dismissStaff({ name, user }));
    printResult(options, result, () =>
      printMessage(
        result.changed
          ? `${user} is dismissed, and is being removed from the conversations of ${name}.`
          : `${user} is not admitted to ${name}.${name === BUILT_IN_NAME ? ' To remove the account from conversations that it joined without an admission, admit it and then dismiss it.' : ''}`,
      ),
    );
  });
}

function tightenCommand(): Command {
  const command = new Command('tighten')
    .description('apply the permission policy and the boundary to the built-in application')
    .option('--yes', 'confirm the change, which cannot be undone');
  return withJson(command).action(async (options: ConfirmOptions) => {
    if (options.yes !== true)
      throw new ParleyError(
        'BAD_FIELD',
        'tightening cannot be undone: tokens without an application lose access to the workspace, and the built-in application’s users keep only the permissions in "parley app show default"; see docs/build/applications.md, then add --yes to confirm',
      );
    const result = await callServer(command, (admin) => admin.tightenApplication({}));
    printResult(options, result, () =>
      printMessage(
        `The built-in application ${result.changed ? 'is now' : 'was already'} tightened.`,
      ),
    );
    if (options.json === true) return;
    const report = await callServer(command, (admin) => admin.checkHealth({})).catch(
      () => undefined,
    );
    for (const note of report?.checks.flatMap(({ notes }) => notes) ?? [])
      if (note.startsWith(REMAINING_ACCESS)) printMessage(escapeControls(note));
    printMessage(
      'Existing memberships, webhooks without an application and the server’s send hook are unchanged. "parley doctor" lists those that reach the workspace.',
    );
  });
}

function deleteCommand(): Command {
  const command = new Command('delete')
    .description('permanently delete an application with its tokens, users and conversations')
    .argument('<name>', 'application name')
    .option('--yes', 'confirm the deletion, which cannot be undone');
  return withJson(command).action(async (name: string, options: ConfirmOptions) => {
    if (options.yes !== true)
      throw new ParleyError(
        'BAD_FIELD',
        `deleting ${escapeControls(name)} erases its users and conversations and cannot be undone; add --yes to confirm`,
      );
    const result = await callServer(command, (admin) => admin.deleteApplication({ name }));
    if (!result.changed)
      throw new ParleyError(
        'BAD_FIELD',
        `there is no application named ${name}; run "parley app list" to see their names`,
      );
    printResult(options, result, () =>
      printMessage(
        `Application ${name} is deleted. "parley app list" shows it while its data is being erased.`,
      ),
    );
  });
}

async function readSettings(path: string): Promise<Plain<UpdateApplicationRequest>> {
  const schema = UpdateApplicationRequestSchema;
  try {
    const bytes = await (path === '-' ? buffer(process.stdin) : readFile(path));
    const text = decodeText(bytes, path === '-' ? 'standard input' : path);
    return getCodec(schema).decode(toBinary(schema, fromJsonString(schema, text)));
  } catch (cause) {
    if (cause instanceof EncodingError) throw cause;
    const text = cause instanceof Error ? cause.message : String(cause);
    const problem = text.includes('"application" is unknown')
      ? 'the output of "app show" has them under "application"'
      : text.replace(/^cannot decode message \S+ from JSON: /, '');
    const message = `cannot use the settings (${problem}): pass a JSON object with any of policy, disabledFeatures, jwt, sendHook, apns and fcm`;
    throw new ParleyError('BAD_FIELD', message, {}, { cause });
  }
}

function printApplication(response: Plain<ApplicationResponse>): void {
  const { application, staff, removingStaff } = response;
  if (application === undefined) return;
  const { name, confined, policy, jwt, sendHook: hook, requestsPerMinute } = application;
  const grants = (policy?.grants ?? []).map(
    (one) => `role ${one.role}, type ${one.conversationType}: ${one.permissions.join(', ')}`,
  );
  const { disabledFeatures, apns, fcm } = application;
  const fields = {
    Name: [name],
    State: [confined ? 'confined' : 'unconfined; its policy applies after "parley app tighten"'],
    Grants: grants,
    Disabled: (disabledFeatures?.rules ?? []).map(
      (one) => `role ${one.role}, type ${one.conversationType}: ${one.features.join(', ')}`,
    ),
    Staff: staff.map(({ userId, username }) => `${username || '(erased)'} (${userId})`),
    JWT: jwt
      ? [
          `issuer ${jwt.issuer}`,
          `audience ${jwt.audience}`,
          `required claims: ${jwt.claims || 'none'}`,
        ]
      : [],
    'Send hook': hook ? [`${hook.url} (${hook.timeoutMs} ms, ${hook.onFailure} on failure)`] : [],
    APNs: apns ? [`${apns.topic} (key ${apns.keyId}${apns.sandbox ? ', sandbox' : ''})`] : [],
    FCM: fcm ? [`${fcm.projectId} (${fcm.clientEmail})`] : [],
    'Rate limit': requestsPerMinute === 0 ? [] : [`${requestsPerMinute} requests per minute`],
    Files: [formatStorage(response)],
  };
  for (const [label, lines] of Object.entries(fields))
    for (const [i, line] of (lines.length === 0 ? ['none'] : lines).entries())
      printOutput((i === 0 ? label : '').padEnd(12) + escapeControls(line));
  if (removingStaff) printMessage('Dismissed staff are being removed from its conversations.');
  for (const warning of application.warnings) printMessage(`Warning: ${warning}.`);
}
