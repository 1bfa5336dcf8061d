/** Small Slack and Mattermost exports in which ann, bob and cid have a group DM and a private channel. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

export const SECRET = 'between the three of us';

function writeFiles(folder: string, files: Readonly<Record<string, string>>): string {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
  return folder;
}

/** Slack's display names differ from those of the existing accounts, unless `purpose` is empty. */
export function writeSlackExport(
  folder: string,
  members: readonly string[],
  purpose = 'Group messaging with: @ann @bob @cid',
): string {
  const users = members.map((name) => ({
    id: name,
    name,
    profile: { real_name: purpose === '' ? name : `Dr. ${name}` },
  }));
  const common = { members, creator: members[0], created: 1.6e9 };
  const mpim = {
    ...common,
    id: `G${members.join('')}`,
    name: 'mpdm-1',
    purpose: { value: purpose },
  };
  const day = JSON.stringify([
    { type: 'message', user: members[1], text: SECRET, ts: '1600000001.000100' },
  ]);
  return writeFiles(folder, {
    'users.json': JSON.stringify(users),
    'channels.json': '[]',
    'groups.json': JSON.stringify([{ ...common, id: `P${members.join('')}`, name: 'private' }]),
    'mpims.json': JSON.stringify([mpim]),
    'mpdm-1/2020-09-13.json': day,
    'private/2020-09-13.json': day,
  });
}

export function writeMattermostExport(folder: string, members: readonly string[]): string {
  const channel = { team: 't', name: 'plans', display_name: 'Sales, Legal, HR', type: 'P' };
  const teams = [{ name: 't', channels: [{ name: 'plans', roles: 'channel_user' }] }];
  const post = { user: members[1], message: SECRET, create_at: 1.6e12 };
  const lines = [
    { type: 'version', version: 1 },
    { type: 'channel', channel },
    ...members.map((username) => ({
      type: 'user',
      user: { username, nickname: `Dr. ${username}`, teams },
    })),
    { type: 'post', post: { ...post, team: 't', channel: 'plans' } },
    { type: 'direct_channel', direct_channel: { members } },
    { type: 'direct_post', direct_post: { ...post, channel_members: members } },
  ];
  return writeFiles(folder, {
    'import.jsonl': lines.map((line) => JSON.stringify(line)).join('\n'),
  });
}
