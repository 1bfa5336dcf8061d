/** A model of a source system, and its export in each format. */
import type { HistoryKind } from '../../../services/import-export/import/read-history.ts';

export interface Person {
  /** Never changes. Only the display name carries it in a Mattermost export. */
  readonly id: string;
  username: string;
  state: 'active' | 'guest' | 'deactivated' | 'erased' | 'teamless';
}

export interface Chat {
  readonly id: string;
  name: string;
  kind: 'public' | 'private' | 'dm';
  members: string[];
  admins?: string[];
  readonly creator: string;
  readonly messages: { readonly text: string; readonly timeMs: number }[];
  /** Only Parley's format has the remaining fields. */
  banned?: string[];
  returned?: string[];
  isStrict?: boolean;
}

export interface Workspace {
  /** Starts each username and channel name, so that workspaces can share a server. */
  prefix: string;
  readonly people: Person[];
  readonly chats: Chat[];
  hasSecondTeam?: boolean;
}

const START_MS = 1_600_000_000_000;
export const NEW_MS: number = START_MS + 50_000;

/** Ann writes every message. */
export function createWorkspace(prefix: string): Workspace {
  const ids = ['ann', 'bob', 'cid', 'dan'];
  const chats = (
    [
      ['general', 'public', 'ann', ids],
      ['plans', 'public', 'cid', ['ann', 'cid']],
      ['hr', 'private', 'bob', ['ann', 'bob', 'cid']],
      ['trio', 'dm', 'ann', ['ann', 'bob', 'dan']],
      ['pair', 'dm', 'ann', ['ann', 'dan']],
    ] as const
  ).map(([id, kind, creator, members], i) => ({
    ...{ id, name: id, kind, creator, members: [...members] },
    messages: [{ text: `old-${id}`, timeMs: START_MS + 1000 * (i + 1) }],
  }));
  return { prefix, people: ids.map((id) => ({ id, username: id, state: 'active' })), chats };
}

export function addNewMessages({ chats }: Workspace): void {
  for (const { id, messages } of chats) messages.push({ text: `new-${id}`, timeMs: NEW_MS });
}

export function change<T extends Person | Chat>(list: T[], id: string, fields: Partial<T>): void {
  for (const item of list) if (item.id === id) Object.assign(item, fields);
}

/** Returns the content of each file by its path. */
export function exportWorkspace(format: HistoryKind, given: Workspace): Record<string, unknown> {
  const people = given.people
    .filter(({ state }) => state !== 'erased')
    .map((person) => ({ ...person, username: `${given.prefix}-${person.username}` }));
  const chats = given.chats.map((chat) => ({
    ...chat,
    name: `${given.prefix}-${chat.name}`,
    members: chat.members.filter((member) => people.some(({ id }) => id === member)),
  }));
  const workspace = { ...given, people, chats };
  if (format === 'slack') return toSlack(workspace);
  const lines = format === 'parley' ? toParley(workspace) : toMattermost(workspace);
  return { 'export.jsonl': Buffer.from(lines.map((line) => JSON.stringify(line)).join('\n')) };
}

function toSlack({ people, chats, hasSecondTeam }: Workspace): Record<string, unknown> {
  const files: Record<string, object[]> = {
    ...(hasSecondTeam && { 'teams/a/users.json': [], 'teams/b/users.json': [] }),
    'users.json': people.map(({ id, username: name, state }) => ({
      ...{ id, name, real_name: id },
      ...{ deleted: state === 'deactivated', is_restricted: state === 'guest' },
    })),
  };
  for (const { id, name, kind, members, creator, messages } of chats) {
    const list = { public: 'channels', private: 'groups', dm: id === 'pair' ? 'dms' : 'mpims' }[
      kind
    ];
    (files[`${list}.json`] ??= []).push({ id, name, members, creator, created: START_MS / 1000 });
    files[`${list === 'dms' ? id : name}/2020-09-13.json`] = messages.map(({ text, timeMs }) => ({
      user: 'ann',
      text,
      ts: (timeMs / 1000).toFixed(6),
    }));
  }
  return files;
}

function toMattermost({ people, chats, hasSecondTeam }: Workspace): object[] {
  const getName = (wanted: string) => people.find(({ id }) => id === wanted)?.username;
  const channels = chats.filter(({ kind }) => kind !== 'dm');
  const lines: object[] = [{ type: 'version', version: 1 }];
  const add = (type: string, record: object): void => void lines.push({ type, [type]: record });
  for (const { name, kind } of channels)
    add('channel', { team: 'a', name, type: kind === 'public' ? 'O' : 'P' });
  if (hasSecondTeam) add('channel', { team: 'b', name: 'other', type: 'O' });
  for (const { id, username, state } of people) {
    const joined = channels
      .filter(({ members }) => members.includes(id))
      .map(({ name, admins }) => ({ name, roles: admins?.includes(id) ? 'channel_admin' : '' }));
    add('user', {
      ...{ username, first_name: id, email: `${id}@example.org` },
      roles: state === 'guest' ? 'system_guest' : 'system_user',
      delete_at: state === 'deactivated' ? NEW_MS : 0,
      teams: state === 'teamless' ? null : [{ name: 'a', channels: joined }],
    });
  }
  for (const { name, kind, members, messages } of chats)
    for (const { text, timeMs } of messages) {
      const post = { user: getName('ann'), message: text, create_at: timeMs };
      if (kind === 'dm') add('direct_post', { ...post, channel_members: members.map(getName) });
      else add('post', { ...post, team: 'a', channel: name });
    }
  return lines;
}

function toParley({ people, chats }: Workspace): object[] {
  return [
    ...people.map(({ id, username, state }) => ({
      type: 'person',
      id,
      username,
      name: id,
      gone: state !== 'active',
    })),
    ...chats.flatMap(({ id, name, kind, creator, members, messages, ...chat }) => [
      {
        ...{ type: 'conversation', id, name, creator, timeMs: START_MS },
        ...{ kind: kind === 'dm' ? 'direct' : 'group', channel: kind === 'public' },
        members: members.map((member) => ({
          id: member,
          role: chat.admins?.includes(member) ? 'admin' : 'member',
          ...(chat.returned?.includes(member) && { historyFromMs: NEW_MS + 1000 }),
        })),
        restrictions: (chat.banned ?? []).map((user) => ({ id: user, banned: true })),
        ...(chat.isStrict && { settings: { history: 'from_join' } }),
      },
      ...messages.map((message) => ({
        ...{ type: 'message', conversation: id, id: String(message.timeMs), sender: 'ann' },
        ...message,
      })),
    ]),
  ];
}
