/** Creates a workspace in a data directory that every run copies: its imported history, and then recent activity. */
import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { copyFolder } from '../../../tests/harness/machine.ts';
import { mapParallel } from '../../../tests/harness/users/accounts.ts';
import { waitForIndex } from '../../load/fleet.ts';
import { startServer, type StartedServer } from '../../load/server-process.ts';
import { Clients } from './clients.ts';
import { writeHistory, type Size } from './history.ts';
import { Meter, type Cost } from './meter.ts';

export interface Dataset {
  readonly createdMs: number;
  readonly size: Size;
  readonly messages: number;
  readonly importCost: Cost;
  readonly serviceToken: string;
  readonly channels: Readonly<
    Record<'general' | 'small' | 'longThread' | 'noThread' | 'formatted' | 'reactions', string>
  >;
}

/** 8,000 characters in 2,000 bold and italic runs. */
export const FORMATTED_TEXT: object = {
  body: 'abc '.repeat(2000).replace(/ $/, '.'),
  entities: Array.from({ length: 2000 }, (_, i) => ({
    type: i % 2 === 0 ? 'bold' : 'italic',
    offset: i * 4,
    length: 3,
  })),
};

/** The Activity list covers 14 days. */
const AGE_MS_MAX = 7 * 86_400_000;
const SETTINGS = { PARLEY_RATE_LIMITS: 'off' };
const MENTIONS = 20;
const FORMATTED_MESSAGES = 14;

/** Reuses the folder's dataset if it is recent enough. */
export async function prepareDataset(folder: string, size: Size, seed: number): Promise<Dataset> {
  const file = join(folder, 'dataset.json');
  const saved = existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Dataset) : undefined;
  if (saved && Date.now() - saved.createdMs < AGE_MS_MAX) return saved;
  process.stderr.write(`Creating a workspace of ${size.users} users ...\n`);
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  const server = await startServer(SETTINGS);
  try {
    const dataset = await createDataset(new Clients(server, new Meter()), size, seed);
    await server.shutDown();
    copyFolder(dirname(server.dataDir), join(folder, 'server'));
    writeFileSync(file, JSON.stringify(dataset));
    return dataset;
  } finally {
    await server.stop();
  }
}

export function startOnDataset(folder: string): Promise<StartedServer> {
  return startServer(SETTINGS, undefined, join(folder, 'server'));
}

async function createDataset(clients: Clients, size: Size, seed: number): Promise<Dataset> {
  const { server, meter } = clients;
  const createdMs = Date.now();
  const serviceToken = await server.createServiceToken('server,act_as');
  await clients.signIn('signup', serviceToken);
  await clients.cli(['user', 'role', 'operator', 'admin']);
  const source = join(dirname(server.dataDir), 'export');
  const messages = writeHistory(source, size, seed, createdMs);
  const importCost = await meter.measureOnce(async () => {
    await clients.cli(['import', source, '--existing', 'same']);
    await waitForIndex(server);
  });
  rmSync(source, { recursive: true });
  const channels = {
    general: await findChannel(clients, 'general'),
    small: await findChannel(clients, 'channel-1'),
    longThread: await findChannel(clients, 'long-thread'),
    noThread: await findChannel(clients, 'no-thread'),
    formatted: await addFormattedMessages(clients),
    reactions: await addReactionChanges(clients, size.users * 2),
  };
  await addMentions(clients);
  await addTickets(clients, Math.ceil(size.channels / 5));
  await waitForIndex(server);
  await meter.waitUntilIdle(2000);
  return { createdMs, size, messages, importCost, serviceToken, channels };
}

async function listChannels(clients: Clients, query: string): Promise<Map<string, string>> {
  const { channels } = await clients.rest<{
    channels: { name: string; conversationId: string }[];
  }>('heavy', `channels?pageSize=100&query=${query}`);
  return new Map(channels.map(({ name, conversationId }) => [name, conversationId]));
}

async function findChannel(clients: Clients, name: string): Promise<string> {
  const id = (await listChannels(clients, name)).get(name);
  if (id === undefined) throw new TypeError(`the import did not create #${name}`);
  return id;
}

export async function createChannel(clients: Clients, name: string): Promise<string> {
  const members = [clients.users.reader.userId];
  const body = { requestId: randomUUID(), name, channel: true, members };
  return (await clients.rest<{ conversationId: string }>('author', 'POST conversations', body))
    .conversationId;
}

async function addFormattedMessages(clients: Clients): Promise<string> {
  const id = await createChannel(clients, 'formatted');
  for (let i = 0; i < FORMATTED_MESSAGES; i++)
    await clients.send('author', id, { text: FORMATTED_TEXT });
  return id;
}

/** The newest page of 50 messages starts before the changes. */
async function addReactionChanges(clients: Clients, changes: number): Promise<string> {
  const id = await createChannel(clients, 'reactions');
  const send = (): Promise<number> => clients.send('author', id, { text: { body: 'Hello' } });
  const path = `conversations/${id}/messages/${await send()}/reactions/`;
  const emoji = ['👍', '🎉', '👀', '🙏', '🔥', '😀', '🚀', '💯'];
  await mapParallel(emoji.length, async (k) => {
    for (let i = 0; i < changes / emoji.length; i++)
      await clients.rest(
        'author',
        `${i % 2 ? 'DELETE' : 'PUT'} ${path}${encodeURIComponent(emoji[k] ?? '')}`,
      );
  });
  await mapParallel(49, send);
  return id;
}

/** Imported messages are never unread, so this gives the heavy user unread threads and mentions. */
async function addMentions(clients: Clients): Promise<void> {
  const ids = [...(await listChannels(clients, 'channel-')).values()].slice(0, MENTIONS);
  const entities = [{ type: 'mention', offset: 0, length: 6, userId: clients.users.heavy.userId }];
  for (const id of ids) {
    const threadRoot = await clients.send('heavy', id, { text: { body: 'Any news?' } });
    await clients.send('author', id, { text: { body: '@heavy Yes', entities }, threadRoot });
  }
}

/** A backend lists only its own conversations. Its first query starts their index. */
async function addTickets(clients: Clients, count: number): Promise<void> {
  await mapParallel(count, (i) =>
    clients.backend(`PUT conversations/ticket-${i}`, { type: 'ticket', custom: { open: true } }),
  );
  await clients.backend('POST conversations:query', {});
}
