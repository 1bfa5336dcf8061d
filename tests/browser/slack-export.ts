/** Writes the workspace in slack-workspace.ts as a Slack export, and imports it with the real command. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { CLEAN_ENV } from '../harness/clean-env.ts';
import type { RunningServer } from './running-server.ts';
import { drawChart, ROLLOUT_CSV } from './slack-mock.ts';
import {
  CONVERSATIONS,
  DEPLOYS,
  NAMES,
  type Post,
  type SlackConversation,
  TIME_ZONES,
  TITLES,
  USERNAMES,
} from './slack-workspace.ts';
import { execParley } from '../harness/cli.ts';

const START_S = Math.floor(Date.now() / 1000) - 24 * 3600 - 10;
const POST_INTERVAL_S = 600;
const FILES = {
  'bookings.png': { id: 'F1', mimetype: 'image/png', original_w: 640, original_h: 320 },
  'rollout.csv': { id: 'F2', mimetype: 'text/csv' },
};

export interface ImportResult {
  readonly output: string;
  /** The query string of each user's password setup link, by username. */
  readonly links: ReadonlyMap<string, string>;
}

/** Rejects unless the command exits with 0. */
export async function importSlackExport(
  { dataDir }: RunningServer,
  ...options: readonly string[]
): Promise<ImportResult> {
  const folder = join(dataDir, '../slack');
  const csv = join(dataDir, '../people.csv');
  await writeSlackExport(folder);
  const { stdout, stderr } = await execParley(
    ['import', folder, '--existing', 'same', '--links', csv, ...options],
    { env: { ...CLEAN_ENV, PARLEY_DATA_DIR: dataDir } },
  );
  const rows = readFileSync(csv, 'utf8').matchAll(/^(\w+),.*(\?[^\s,]+)/gm);
  const links = new Map([...rows].map(([, username = '', query = '']) => [username, query]));
  return { output: stdout + stderr, links };
}

/**
 * Every user has the address `USERNAME@example.org`. With the URL of a `SlackMock`, the export links to its files and
 * photos as a real export does, and also has #deploys with bot posts and custom emoji.
 */
export async function writeSlackExport(folder: string, slackUrl = ''): Promise<void> {
  const lists = new Map<string, object[]>();
  const append = (path: string, entry: object): void =>
    void lists.set(path, [...(lists.get(path) ?? []), entry]);
  for (const i of USERNAMES.keys()) append('users.json', toUser(i, slackUrl));
  let seconds = START_S;
  for (const conversation of slackUrl === '' ? CONVERSATIONS : [...CONVERSATIONS, DEPLOYS]) {
    append(`${conversation.list}.json`, toListEntry(conversation));
    for (const root of conversation.posts) {
      const thread = root.replies && { thread_ts: seconds.toFixed(6) };
      for (const post of [root, ...(root.replies ?? [])]) {
        const day = new Date(seconds * 1000).toISOString().slice(0, 10);
        const message = {
          ...toMessage(post, conversation, slackUrl),
          ...thread,
          ts: seconds.toFixed(6),
        };
        append(`${conversation.name}/${day}.json`, message);
        seconds += conversation === DEPLOYS ? 1 : POST_INTERVAL_S;
      }
    }
  }
  const write = (path: string, content: string | Buffer): void => {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), content);
  };
  for (const [path, entries] of lists) write(path, JSON.stringify(entries));
  if (slackUrl !== '') return;
  write('__uploads/F1/bookings.png', await drawChart());
  write('__uploads/F2/rollout.csv', ROLLOUT_CSV);
}

/** Every third user has a nickname, and every fifth has no photo. */
function toUser(i: number, slackUrl: string): object {
  const name = USERNAMES[i] ?? '';
  const hasPhoto = slackUrl !== '' && i % 5 !== 4;
  const profile = {
    real_name: NAMES[i],
    display_name: i % 3 === 1 ? name : '',
    title: TITLES[i],
    email: `${name}@example.org`,
    ...(hasPhoto && { is_custom_image: true, image_512: `${slackUrl}/avatars/${i}_512.png` }),
  };
  return { id: toUserId(name), name, tz: TIME_ZONES[i % TIME_ZONES.length], profile };
}

function toUserId(username: string): string {
  return `U${USERNAMES.indexOf(username)}`;
}

function toChannelId(channel: string): string {
  return `C${[...CONVERSATIONS, DEPLOYS].findIndex(({ name }) => name === channel)}`;
}

function toListEntry({ list, name, topic, members, isArchived }: SlackConversation): object {
  const common = { created: START_S, members: members.map(toUserId) };
  if (list === 'dms') return { id: name, ...common };
  return {
    id: toChannelId(name),
    name,
    ...common,
    creator: common.members[0],
    topic: { value: topic },
    is_archived: isArchived === true,
    is_general: name === 'general',
  };
}

function toMessage(post: Post, { members }: SlackConversation, slackUrl: string): object {
  const { from: username, color, title, text } = post;
  if (color !== undefined)
    return {
      subtype: 'bot_message',
      bot_id: 'B1',
      username,
      attachments: [{ color, title, text }],
    };
  const link = slackUrl !== '' && {
    mode: 'hosted',
    url_private: `${slackUrl}/files-pri/T1/${post.file}?t=xoxe-export`,
    permalink: `${slackUrl}/files/${post.file}`,
  };
  return {
    type: 'message',
    subtype: post.isBroadcast === true ? 'thread_broadcast' : undefined,
    user: toUserId(post.from),
    text: post.text
      .replace(/@(\w+)/g, (_, name: string) => `<@${toUserId(name)}>`)
      .replace(/#(\w+)/g, (_, name: string) => `<#${toChannelId(name)}|${name}>`),
    files: post.file && [{ name: post.file, ...FILES[post.file], ...link }],
    reactions: Object.entries(post.reactions ?? {}).map(([name, count]) => ({
      name,
      count,
      users: members.slice(-count).map(toUserId),
    })),
  };
}
