/** `parley group …`: lists groups and their members. */
import { Command } from 'commander';
import type { AdminCalls } from '../platform/service/admin-calls.ts';
import { callServer, printResult, withJson, type JsonOption } from './command-support.ts';
import {
  formatDate,
  formatMinute,
  printOutput,
  printMessage,
  escapeControls,
  printTable,
} from './output.ts';

type Group = Awaited<ReturnType<AdminCalls['listGroups']>>['groups'][number];

export function groupCommand(): Command {
  const group = new Command('group').description('view groups and their members');
  group.addCommand(listCommand());
  group.addCommand(showCommand());
  return group;
}

function listCommand(): Command {
  const command = new Command('list')
    .description('list groups, most recently updated first')
    .argument('[search]', 'filter by part of the name', '');
  return withJson(command).action(async (search: string, options: JsonOption) => {
    const groups = await callServer(command, (admin) => fetchAllGroups(admin, search));
    printResult(options, groups, () => {
      if (groups.length === 0)
        return printMessage(search === '' ? 'No groups found.' : 'No groups match that name.');
      const rows = groups.map((one) => [
        one.conversationId,
        formatMinute(one.updateTimeMs),
        String(one.members),
        String(one.messages),
        one.closed ? 'closed' : one.encrypted ? 'encrypted' : '',
        one.application === ''
          ? one.name
          : `${one.name} (app/${one.application}${one.key && `:${one.key}`})`,
      ]);
      printTable(['GROUP', 'UPDATED (UTC)', 'MEMBERS', 'MESSAGES', '', 'NAME'], rows);
    });
  });
}

async function fetchAllGroups(admin: AdminCalls, search: string): Promise<readonly Group[]> {
  const found = new Map<string, Group>();
  for (let after = ''; ;) {
    const { groups, next } = await admin.listGroups({ search, after });
    for (const group of groups) found.set(group.conversationId, group);
    if (next === '') break;
    after = next;
  }
  return [...found.values()].toSorted((a, b) => b.updateTimeMs - a.updateTimeMs);
}

function showCommand(): Command {
  const command = new Command('show')
    .description('show a group and its members')
    .argument('<group>', 'group ID from "group list"');
  return withJson(command).action(async (conversationId: string, options: JsonOption) => {
    const answer = await callServer(command, (admin) =>
      admin.getGroup({ conversationId, countMessages: true }),
    );
    printResult(options, answer, () => {
      const { group, members } = answer;
      printOutput(`name      ${escapeControls(group?.name ?? '')}`);
      if (group?.application) printOutput(`app       ${group.application}`);
      if (group?.key) printOutput(`key       ${escapeControls(group.key)}`);
      printOutput(`created   ${formatDate(group?.createTimeMs ?? 0)}`);
      printOutput(`messages  ${answer.messageCount}${answer.messageCountPartial ? '+' : ''}`);
      const rows = members.map((one) => [
        one.role,
        formatDate(one.joinTimeMs),
        one.username,
        one.displayName,
      ]);
      printTable(['ROLE', 'SINCE', 'USER', 'NAME'], rows);
    });
  });
}
