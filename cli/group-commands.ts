/** `parley group …`: lists groups and their members. */
import { Command } from 'commander';
import type { AdminCalls } from '../services/admin/admin-calls.ts';
import { ask, tell, withJson, type JsonOption } from './asking.ts';
import { dayOf, minuteOf, out, say, shown, table } from './output.ts';

type Group = Awaited<ReturnType<AdminCalls['listGroups']>>['groups'][number];

export function groupCommand(): Command {
  const group = new Command('group').description('view groups and their members');
  group.addCommand(list());
  group.addCommand(show());
  return group;
}

function list(): Command {
  const command = new Command('list')
    .description('list groups, most recently updated first')
    .argument('[search]', 'filter by part of the name', '');
  return withJson(command).action(async (search: string, options: JsonOption) => {
    const groups = await ask(command, (admin) => allGroups(admin, search));
    tell(options, groups, () => {
      if (groups.length === 0)
        return say(search === '' ? 'No groups found.' : 'No groups match that name.');
      const rows = groups.map((one) => [
        one.conversationId,
        minuteOf(one.updateTimeMs),
        String(one.members),
        String(one.messages),
        one.closed ? 'closed' : one.encrypted ? 'encrypted' : '',
        one.name,
      ]);
      out(table(['GROUP', 'UPDATED (UTC)', 'MEMBERS', 'MESSAGES', '', 'NAME'], rows));
    });
  });
}

async function allGroups(admin: AdminCalls, search: string): Promise<readonly Group[]> {
  const found = new Map<string, Group>();
  for (let after = ''; ; ) {
    const { groups, next } = await admin.listGroups({ search, after });
    for (const group of groups) found.set(group.conversationId, group);
    if (next === '') break;
    after = next;
  }
  return [...found.values()].toSorted((a, b) => b.updateTimeMs - a.updateTimeMs);
}

function show(): Command {
  const command = new Command('show')
    .description('show a group and its members')
    .argument('<group>', 'group ID from "group list"');
  return withJson(command).action(async (conversationId: string, options: JsonOption) => {
    const answer = await ask(command, (admin) => admin.getGroup({ conversationId }));
    tell(options, answer, () => {
      const { group, members } = answer;
      out(`name      ${shown(group?.name ?? '')}`);
      out(`created   ${dayOf(group?.createTimeMs ?? 0)}`);
      out(`messages  ${group?.messages ?? 0}`);
      const rows = members.map((one) => [
        one.role,
        dayOf(one.joinTimeMs),
        one.username,
        one.displayName,
      ]);
      out(table(['ROLE', 'SINCE', 'USER', 'NAME'], rows));
    });
  });
}
